// SPDX-License-Identifier: Apache-2.0
internal import APIClient

extension String {
    /// Programs that start a command in a hint.
    private static let programs: Set<Substring> = [
        "hivemind", "sudo", "nft", "iptables", "ip6tables", "ufw", "firewall-cmd", "systemctl", "journalctl", "sysctl",
        "modprobe",
    ]
    /// After a comma, these words end a command.
    private static let connectives: Set<Substring> = ["or", "and", "then", "which"]

    /// Printable lines of at most `columns`, broken between words.
    ///
    /// Commands and text in backticks are never broken, so that they can be copied. One that is too long has a line of its own.
    /// - Parameter hasCommands: the text is a hint, in which commands may also appear without backticks.
    /// - Parameter breaksWords: false keeps a long path or digest whole, and the terminal wraps it.
    package func wrapped(to columns: Int, hasCommands: Bool = false, breaksWords: Bool = true) -> [String] {
        var lines: [String] = []
        var line = ""
        var width = 0
        for unit in printable.units(hasCommands: hasCommands) {
            for piece in unit.isCommand || !breaksWords ? [unit.text] : unit.text.broken(to: columns) {
                let needed = piece.displayWidth
                if !line.isEmpty, width + 1 + needed > columns {
                    lines.append(line)
                    (line, width) = ("", 0)
                }
                width += line.isEmpty ? needed : needed + 1
                line += line.isEmpty ? piece : " \(piece)"
            }
        }
        return line.isEmpty ? lines : lines + [line]
    }

    /// A message for a terminal: long lines continue below their label (`error:`, `hint:`), or with an indent.
    ///
    /// Lines with a layout of their own stay as they are: quoted logs, tables and coloured text.
    func foldedMessage(to columns: Int) -> String {
        split(separator: "\n", omittingEmptySubsequences: false).map { line -> String in
            let indent = line.prefix { $0 == " " }
            let word = line.dropFirst(indent.count).prefix { $0 != " " }
            // A coloured label starts with `ESC [ N m`.
            let bare = word.hasPrefix("\u{1B}") ? word.drop { $0 != "m" }.dropFirst().prefix { $0 != "\u{1B}" } : word
            let isLabel = bare.hasSuffix(":") && bare.count <= 8
            let head = String(line.prefix(indent.count + (isLabel ? word.count + 1 : 0)))
            let text = String(line.dropFirst(head.count))
            let used = indent.count + (isLabel ? bare.count + 1 : 0)
            guard used + text.displayWidth > columns, word != "|", text == text.printable, !text.contains("  ")
            else { return String(line) }
            let margin = isLabel ? used : used + 2
            let lines = text.wrapped(to: Swift.max(20, columns - margin), hasCommands: true, breaksWords: false)
            return head + lines.joined(separator: "\n" + String(repeating: " ", count: margin))
        }.joined(separator: "\n")
    }

    /// Printable lines of at most `columns`, broken at any character. Spaces are kept.
    package func broken(to columns: Int) -> [String] {
        var lines: [String] = []
        var line = ""
        var width = 0
        for character in printable {
            let needed = String(character).displayWidth
            if !line.isEmpty, width + needed > columns {
                lines.append(line)
                (line, width) = ("", 0)
            }
            line.append(character)
            width += needed
        }
        return lines + [line]
    }

    /// Words, and groups of words that stay on one line.
    private func units(hasCommands: Bool) -> [(text: String, isCommand: Bool)] {
        let words: [Substring] = split(separator: " ")
        func togglesQuote(_ index: Int) -> Bool { !words[index].count(where: { $0 == "`" }).isMultiple(of: 2) }
        func endsCommand(_ index: Int) -> Bool {
            guard index + 1 < words.count else { return true }
            return words[index].hasSuffix(";")
                || words[index].hasSuffix(",") && Self.connectives.contains(words[index + 1])
        }
        var units: [(text: String, isCommand: Bool)] = []
        var start = 0
        while start < words.count {
            var end = start
            if togglesQuote(start) {
                end = words.indices.dropFirst(start + 1).first(where: togglesQuote) ?? start
            } else if hasCommands, Self.programs.contains(words[start]) {
                end = words.indices.dropFirst(start).first(where: endsCommand) ?? start
            }
            units.append((words[start...end].joined(separator: " "), end > start))
            start = end + 1
        }
        return units
    }
}
