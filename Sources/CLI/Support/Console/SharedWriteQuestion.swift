// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import Synchronization

/// Asks the user whether to continue when the daemon rejects a second server on the files of a database.
private final class SharedWriteQuestion: Sendable {
    private let yes: Bool?
    /// A plan and its deploy get the same refusal, and one answer covers both.
    private let answered: Mutex<Set<String>> = Mutex([])

    init(yes: Bool?) { self.yes = yes }

    func settle(_ refusal: CLIError) throws {
        guard yes != true, !answered.withLock({ $0.contains(refusal.message) }) else { return }
        let terminal: Terminal = Terminal.current
        guard terminal.canAsk, !terminal.arguments.contains("--dry-run") else {
            var error: CLIError = refusal
            if yes != nil { error.hint = "\(refusal.hint ?? ""); --yes sends it" }
            throw error
        }
        terminal.note("warning: \(refusal.message.printable)")
        terminal.writeError(Array("continue anyway? [y/N] ".utf8))
        guard ["y", "yes"].contains((terminal.readLine() ?? "").lowercased()) else {
            throw CLIError(.general, "nothing was changed", hint: refusal.hint)
        }
        answered.withLock { _ = $0.insert(refusal.message) }
    }
}

extension Client {
    /// The same client, which asks before it confirms a second server on the files of a database.
    /// - Parameter yes: the command's `--yes`; nil if no flag of the command answers this question.
    package func confirmingSharedWrites(yes: Bool?) -> Client {
        let question: SharedWriteQuestion = SharedWriteQuestion(yes: yes)
        var client: Client = self
        client.confirmSharedWrites = { try question.settle($0) }
        return client
    }
}
