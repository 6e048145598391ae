// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Console
internal import Model

/// Follows a cluster that is turning on encryption.
enum EncryptionWait {
    private static let limit: Duration = .seconds(300)
    private static let hint: String = "the cluster continues; run the command again to wait for it"

    static func text(ofStage stage: String) -> String {
        stage == EncryptionStage.testing.rawValue
            ? "testing the encrypted tunnels between all nodes" : "switching the nodes to the encrypted tunnels"
    }

    /// - Returns: the cluster, once it is encrypted.
    static func run(after first: Answer<ClusterView>, _ client: Client, _ output: Output) async throws
        -> Answer<ClusterView>
    {
        let terminal = output.terminal
        let last = try await terminal.wait(interrupted: "stopped waiting for encryption", hint: hint) {
            let end = terminal.elapsed() + limit
            var answer = first
            var shown: String?
            while let stage = answer.value.encryptionStage {
                if stage != shown { output.note(text(ofStage: stage)) }
                shown = stage
                try await terminal.pause(
                    .milliseconds(300), until: end, timeout: "encryption is not on yet", hint: "run `hivemind doctor`")
                do { answer = try await client.call(ClusterAPI.get) } catch let error as CLIError {
                    // A restart of the daemon does not stop the switch.
                    guard error.exit == .connection else { throw error }
                }
            }
            return answer
        }
        guard last.value.encryption != "wireguard" else { return last }
        guard let failure = last.value.encryptionFailure else {
            throw CLIError(.conflict, "this cluster cannot turn on encryption", hint: "upgrade its nodes first")
        }
        throw CLIError(
            .conflict, "cannot turn on encryption, and nothing was changed: \(failure.message)", hint: failure.hint)
    }
}
