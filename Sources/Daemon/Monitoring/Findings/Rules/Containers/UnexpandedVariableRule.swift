// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import Idioms
internal import Model
internal import Store
internal import TaskInspection

/// The command has `$NAME`, but no shell runs it, and the program's last lines quote that text.
enum UnexpandedVariableRule {
    private static let namesMax: Int = 16

    static func find(_ task: ExaminedTask) -> Finding? {
        let command: [String] = task.inspected.command
        guard task.exitCode != nil, !command.contains("-c") || command.first?.hasByteSuffix("sh") != true else {
            return nil
        }
        let lines: [String] = task.facts.log(of: task.row).suffix(5).map(\.text)
        // Each name costs a search of the command, which can have megabytes. So the names come from the log.
        let pieces: [Substring] = lines.flatMap { (line: String) -> [Substring] in
            Array(line.parts(between: "$").dropFirst())
        }
        let names: [String] = pieces.suffix(namesMax).map { (piece: Substring) -> String in
            let rest: Substring = piece.drop { $0 == "{" }
            return String(rest.prefix { $0.isLetter || $0.isNumber || $0 == "_" })
        }
        let known: [String] = names.filter { task.inspected.variables.contains($0) }
        let capitalized: [String] = names.filter { $0.first?.isLetter == true && $0 == $0.uppercased() }
        for name in known + capitalized {
            let isSet: Bool = known.contains(name)
            for text in ["$\(name)", "${\(name)}"] where command.contains(where: { $0.containsBytes(text) }) {
                guard let line = lines.last(where: { $0.containsBytes(text) }) else { continue }
                // Other characters would get a meaning in the shell.
                let isPlain: Bool = command.joined().allSatisfy {
                    $0.isLetter || $0.isNumber || "${}_-./:=,".contains($0)
                }
                let script: String = (["exec"] + command).joined(separator: " ")
                return task.finding(
                    "unexpanded_variable", "the program gets the text `\(text)`, because no shell expands it",
                    fix: "\(isSet ? "" : "set \(name) and ")run the command with `sh -c`, or write the value itself",
                    command: isSet && isPlain && task.inspected.entrypointWords == 0
                        ? ["sh", "-c", script] : nil
                ).showing([line], of: task.row)
            }
        }
        return nil
    }
}
