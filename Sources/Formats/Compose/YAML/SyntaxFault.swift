// SPDX-License-Identifier: Apache-2.0
internal import Idioms
import Yams

/// What the parser found, in words that help: most are tabs, missing blanks and keys that stand twice.
enum SyntaxFault {
    static func make(_ error: YamlError, text: String, file: String) -> Fault {
        switch error {
        case .scanner(let context, let problem, let mark, _), .parser(let context, let problem, let mark, _),
            .composer(let context, let problem, let mark, _):
            return explain(problem, context: context, mark: mark, text: text, file: file)
        case .duplicatedKeysInMapping(let duplicates, let context):
            let name = duplicates.first ?? ""
            let (first, second) = lines(of: name, from: context.mark, text: text)
            return Fault(
                code: .duplicate, place: Place(file: file, line: second ?? first), key: name,
                message: "duplicate key, first defined on line \(first)",
                hint: name == "<<" ? "use `<<: [*one, *other]`" : "merge the two entries into one")
        case .reader(let problem, let offset, _, _):
            let line = text.prefix(offset ?? 0).count { $0 == "\n" } + 1
            return Fault(
                code: .unreadable, place: Place(file: file, line: line), key: "", message: problem,
                hint: "save the file as UTF-8 text")
        case .memory:
            return Fault(
                code: .tooLarge, place: Place(file: file, line: 1), key: "", message: "values are nested too deeply",
                hint: "check the brackets")
        default:
            return Fault(
                code: .syntax, place: Place(file: file, line: 1), key: "", message: "invalid YAML: \(error)")
        }
    }

    private static func explain(
        _ problem: String, context: YamlError.Context?, mark: Mark, text: String, file: String
    ) -> Fault {
        let lines = text.parts(between: "\n")
        func line(_ number: Int) -> Substring { number > 0 && number <= lines.count ? lines[number - 1] : "" }
        func fault(_ number: Int, _ message: String, _ hint: String?, _ code: Fault.Code = .syntax) -> Fault {
            Fault(code: code, place: Place(file: file, line: number), key: "", message: message, hint: hint)
        }
        // The parser notices where the next word begins, which may be in the line after.
        for number in [mark.line, mark.line - 1] {
            if line(number).prefix(while: \.isWhitespace).contains("\t") {
                return fault(number, "the line is indented with a tab", "indent with spaces")
            }
            if line(number).contains("\u{A0}") {
                return fault(number, "the line contains a non-breaking space", "replace it with a normal space")
            }
            if line(number).hasPrefix("```") {
                return fault(
                    number, "the line is a Markdown code fence, probably copied with the file", "remove the line")
            }
        }
        if problem.contains("nesting level") {
            return fault(mark.line, "values are nested too deeply", "check the brackets", .tooLarge)
        }
        if let context, context.text.contains("quoted scalar") {
            return fault(
                context.mark.line, "unclosed quote or invalid escape sequence",
                "close the quote, or use single quotes for literal backslashes")
        }
        let hint: String? =
            switch problem {
            case _ where problem.contains("undefined alias"):
                "define the anchor `&name` before the alias `*name` that uses it"
            case _ where problem.contains("mapping values are not allowed"):
                "check the indentation, and quote values that contain `: `"
            case _ where problem.contains("could not find expected ':'"):
                "use the format `key: value`, with a space after the colon"
            case _ where problem.contains("did not find expected"):
                "check the indentation of this line and the ones above"
            case _ where problem.contains("cannot start any token"): "put the value in quotes"
            default: nil
            }
        let since = context.map { $0.mark.line < mark.line ? ", \($0.text) from line \($0.mark.line)" : "" } ?? ""
        return fault(mark.line, problem + since, hint)
    }

    /// The lines where a key stands in the same column, before anything stands further left.
    private static func lines(of key: String, from mark: Mark, text: String) -> (first: Int, second: Int?) {
        let lines = text.parts(between: "\n")
        for number in max(mark.line, 1)..<max(lines.count, mark.line, 1) where number < lines.count {
            let line = lines[number]
            let blanks = line.prefix { $0 == " " }.count
            if blanks == line.count || line.dropFirst(blanks).first == "#" { continue }
            if blanks < mark.column - 1 { break }
            let rest = line.dropFirst(blanks).drop { "\"'".contains($0) }
            if blanks == mark.column - 1, rest.hasPrefix(key), rest.dropFirst(key.count).contains(":") {
                return (mark.line, number + 1)
            }
        }
        return (mark.line, nil)
    }
}
