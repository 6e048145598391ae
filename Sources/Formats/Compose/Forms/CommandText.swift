// SPDX-License-Identifier: Apache-2.0

/// Splits a command as a shell would, without being one: no variables, no `&&`, no files.
public enum CommandText {
    public struct Words: Equatable, Sendable {
        public var words: [String] = []
        /// What stands behind the first `;`, `&`, `|`, `<` or `>` outside of quotes, that included. Compose drops it in silence.
        public var dropped = ""
    }

    public enum Failure: Error { case openQuote, bracket }

    public static func split(_ text: String) throws(Failure) -> Words {
        var result = Words()
        var word = ""
        var hasWord = false
        var quote: Character?
        // `$(…)` and backticks stay in one word, as text.
        var isShell = false
        var rest = text[...]
        while let character = rest.first {
            let before = rest
            rest.removeFirst()
            if character == "\\", quote != "'" {
                guard let next = rest.popFirst() else { throw .openQuote }
                word.append(next == "t" ? "\t" : next == "n" ? "\n" : next)
                hasWord = true
                continue
            }
            if character.isWhitespace, quote == nil, !isShell {
                if hasWord { result.words.append(word) }
                (word, hasWord) = ("", false)
                continue
            }
            switch character {
            case "\"" where quote != "'" && !isShell, "'" where quote != "\"" && !isShell:
                quote = quote == nil ? character : nil
                hasWord = true
                continue
            case "(" where quote == nil && !isShell:
                guard word.hasSuffix("$") else { throw .bracket }
                isShell = true
            case ")" where quote == nil:
                guard isShell else { throw .bracket }
                isShell = false
            case "`" where quote == nil: isShell.toggle()
            case ";", "&", "|", "<", ">":
                guard quote == nil, !isShell else { break }
                // In `2>&1` the number belongs to the sign.
                if character == ">", word.first?.isNumber == true { (word, hasWord) = ("", false) }
                if hasWord { result.words.append(word) }
                result.dropped = String(before)
                return result
            default: break
            }
            word.append(character)
            hasWord = true
        }
        guard quote == nil, !isShell else { throw .openQuote }
        if hasWord { result.words.append(word) }
        return result
    }
}

extension Reading {
    mutating func command(_ value: Value) -> Value? {
        guard value.text != nil else { return list(value, of: .text, nil) }
        guard let text = text(value) else { return nil }
        let quoted = text.contains("'") ? "" : ": sh -c '\(text.prefix(100))'"
        do throws(CommandText.Failure) {
            let split = try CommandText.split(text)
            if !split.dropped.isEmpty {
                findings.note(
                    .droppedWords,
                    "the command does not run in a shell, so `\(split.dropped.prefix(60))` is dropped; run it in a "
                        + "shell\(quoted)",
                    key: trail, at: value.place)
            }
            return changed(value, .list(split.words.map { Value(.text($0), at: value.place) }))
        } catch {
            let what = error == .bracket ? "an unquoted parenthesis" : "an unclosed quote"
            findings.fail(
                .invalidValue, "the command has \(what) and does not run in a shell", key: trail, at: value.place,
                hint: "run it in a shell\(quoted)")
            return nil
        }
    }
}
