// SPDX-License-Identifier: Apache-2.0
package import Logging
package import Model
internal import Raft
package import Replication
package import Store

/// Closes and opens what the state keeps sealed, also on a node without the cluster's key: then one that votes does it.
package struct ClusterSeal: Sendable {
    private static let callLimit = Duration.seconds(2)

    package let own: NodeID
    package let state: StateMachine
    package let files: ClusterFiles
    package let calls: NodeCalls
    /// There was no `cluster init` to make a key: the node is alone, or its cluster is a list of peers.
    let makesKey: Bool
    package let log: Logger
    let filters: SecretFilters = SecretFilters()

    package init(own: NodeID, state: StateMachine, files: ClusterFiles, calls: NodeCalls, makesKey: Bool, log: Logger) {
        self.own = own
        self.state = state
        self.files = files
        self.calls = calls
        self.makesKey = makesKey
        self.log = log
    }

    /// Nobody opens it now.
    package struct Fault: Error {
        /// What each node said; empty when there was none to ask.
        package var faults: [String]

        package init(faults: [String]) {
            self.faults = faults
        }
        package var text: String { faults.isEmpty ? "" : " (\(faults.joined(separator: "; ")))" }
    }

    /// - Parameters:
    ///   - here: opens it with the key of this node.
    ///   - call: asks another node for it, whose answer has it at `result`.
    /// - Throws: `Fault` when no node that holds the key answers.
    package func open<Call: NodeCall, Value: Sendable>(
        _ call: Call, result: (Call.Answer) -> Value?, here: () throws -> Value
    ) async throws -> Value {
        let voters = try await voters()
        // A node that became a voter a moment ago gets the cluster's key here.
        if voters.contains(where: { $0.id == own }) { _ = try await calls.clusterKey() }
        do { return try here() } catch {
            log.debug("cannot decrypt a secret on this node; trying other nodes", metadata: ["reason": "\(error)"])
        }
        var faults: [String] = []
        for node in voters where node.id != own {
            do {
                if let value = result(try await calls.ask(call, of: node, deadline: Self.callLimit)) { return value }
            } catch { faults.append("`\(node.name)`: \(Self.text(error))") }
        }
        throw Fault(faults: faults)
    }

    /// Encrypts a secret for the state.
    /// - Throws: `busy` while no node that holds the cluster's key answers.
    package func seal(_ secret: Secret) async throws -> String {
        let voters = try await voters()
        let isVoter = voters.contains { $0.id == own }
        if isVoter, let key = try await calls.clusterKey() { return try key.seal(secret.text) }
        for node in voters where node.id != own {
            do {
                let answer = try await calls.ask(SealCall.login(.seal(secret)), of: node, deadline: Self.callLimit)
                if let sealed = answer.sealed { return sealed }
            } catch {
                log.debug(
                    "a node could not encrypt a secret",
                    metadata: ["node": "\(node.name)", "reason": "\(Self.text(error))"])
            }
        }
        guard makesKey, isVoter else {
            throw Problem(
                .busy, "cannot encrypt the secret: only voters have the encryption key, and none of them responds",
                hint: "run `hivemind node ls` to find the voters that are down, start them, then try again")
        }
        return try files.ensureClusterKey().seal(secret.text)
    }

    private func voters() async throws -> [NodeRow] {
        try await state.read { view in
            let membership = try view.meta().configuration.membership
            let voters = try view.nodes().filter { membership.isVoter($0.member) }
            // Nodes that do not answer are asked last.
            return voters.filter { $0.liveness == .ready } + voters.filter { $0.liveness != .ready }
        }
    }

    private static func text(_ error: any Error) -> String { (error as? Problem)?.detail ?? "\(error)" }
}
