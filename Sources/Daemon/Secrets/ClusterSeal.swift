// SPDX-License-Identifier: Apache-2.0
internal import Logging
internal import Model
internal import Raft
internal import Store

/// Closes and opens what the state keeps sealed, also on a node without the cluster's key: then one that votes does it.
struct ClusterSeal: Sendable {
    private static let callLimit = Duration.seconds(2)

    let own: NodeID
    let state: StateMachine
    let files: ClusterFiles
    let calls: NodeCalls
    /// There was no `cluster init` to make a key: the node is alone, or its cluster is a list of peers.
    let makesKey: Bool
    let log: Logger

    /// Nobody opens it now.
    struct Fault: Error {
        /// What each node said; empty when there was none to ask.
        var faults: [String]
        var text: String { faults.isEmpty ? "" : " (\(faults.joined(separator: "; ")))" }
    }

    /// - Parameters:
    ///   - here: opens it with the key of this node.
    ///   - call: asks another node for it, whose answer has it at `result`.
    /// - Throws: `Fault` when no node that holds the key answers.
    func open<Call: NodeCall, Value: Sendable>(
        _ call: Call, result: (Call.Answer) -> Value?, here: () throws -> Value
    ) async throws -> Value {
        let voters = try await voters()
        // A node that became a voter a moment ago gets the cluster's key here.
        if voters.contains(where: { $0.id == own }) { _ = try await calls.clusterKey() }
        do { return try here() } catch { log.debug("a secret is opened elsewhere", metadata: ["why": "\(error)"]) }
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
    func seal(_ secret: Secret) async throws -> String {
        let voters = try await voters()
        let isVoter = voters.contains { $0.id == own }
        if isVoter, let key = try await calls.clusterKey() { return try key.seal(secret.text) }
        for node in voters where node.id != own {
            do {
                let answer = try await calls.ask(SealCall.login(.seal(secret)), of: node, deadline: Self.callLimit)
                if let sealed = answer.sealed { return sealed }
            } catch {
                log.debug("a node seals nothing", metadata: ["node": "\(node.name)", "why": "\(Self.text(error))"])
            }
        }
        guard makesKey, isVoter else {
            throw Problem(
                .busy, "no node that holds the cluster's key answers",
                hint: "try again in a moment; see hivemind node ls")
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
