// SPDX-License-Identifier: Apache-2.0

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
    package func wrapped(to columns: Int, hasCommands: Bool = false) -> [String] {
        var lines: [String] = []
        var line = ""
        var width = 0
        for unit in printable.units(hasCommands: hasCommands) {
            for piece in unit.isCommand ? [unit.text] : unit.text.broken(to: columns) {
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
