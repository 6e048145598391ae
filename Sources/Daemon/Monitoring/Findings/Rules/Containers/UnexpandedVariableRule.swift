// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import Model
internal import Store
internal import TaskInspection

/// The command has `$NAME`, but no shell runs it, and the program's last lines quote that text.
enum UnexpandedVariableRule {
    static func find(_ task: ExaminedTask) -> Finding? {
        let command: [String] = task.inspected.command
        guard task.exitCode != nil, !command.contains("-c") || command.first?.hasByteSuffix("sh") != true else {
            return nil
        }
        let lines: [String] = task.facts.log(of: task.row).suffix(5).map(\.text)
        let names: [Substring] = command.flatMap {
            $0.split(separator: "$", omittingEmptySubsequences: false).dropFirst()
        }
        .map { $0.drop { $0 == "{" }.prefix { $0.isUppercase || $0.isNumber || $0 == "_" } }
        for name in task.inspected.variables + names.filter({ $0.first?.isLetter == true }).map(String.init) {
            let isSet: Bool = task.inspected.variables.contains(name)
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
                    flags: isSet && isPlain && task.inspected.entrypointWords == 0
                        ? "-- sh -c \(script.singleQuoted)" : nil
                ).showing([line], of: task.row)
            }
        }
        return nil
    }
}
