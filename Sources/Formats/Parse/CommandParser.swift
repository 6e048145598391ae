// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import Compose

package enum CommandParser {
    /// Split as in Compose files: what only a shell understands is refused, and not dropped.
    package static func words(_ text: String, _ name: String) throws(CLIError) -> [String] {
        let hint = "run it through a shell: \(name) \"sh -c '…'\""
        let split: CommandText.Words
        do throws(CommandText.Failure) { split = try CommandText.split(text) } catch {
            let what = error == .bracket ? "an unquoted parenthesis" : "an unclosed quote"
            throw .usage("\(name) has \(what), and the command is not run by a shell", hint: hint)
        }
        guard split.dropped.isEmpty else {
            throw .usage(
                "\(name): `\(split.dropped.prefix(60))` needs a shell, but the command is not run by one", hint: hint)
        }
        guard !split.words.isEmpty else {
            throw .usage("\(name) must not be empty", hint: "specify a command, such as 'python manage.py migrate'")
        }
        return split.words
    }
}
