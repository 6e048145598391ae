// SPDX-License-Identifier: Apache-2.0
internal import Logging
internal import Model
internal import Raft
internal import Store

/// The call with which a new voter gets the cluster's key.
package enum ClusterKeyCall: NodeCall {
    /// The sender votes: what opens the cluster's secrets, from a voter that holds it.
    case clusterKey

    package struct Answer: Codable, Sendable {
        /// Base32 of the cluster key.
        package var key: String?

        package init(key: String? = nil) {
            self.key = key
        }
    }
}

extension ClusterKeyCall {
    package static func register(with calls: NodeCalls) {
        calls.register(Self.self) { [state = calls.state, files = calls.files] _, member in
            Answer(key: try await key(for: member, state, files))
        }
    }

    /// To those who vote only.
    private static func key(for member: MemberID, _ state: StateMachine, _ files: ClusterFiles) async throws -> String {
        let membership = try await state.read { try $0.meta() }.configuration.membership
        guard membership.isVoter(member), let key = files.clusterKey() else {
            throw Problem(
                .forbidden,
                "cannot send the cluster key: member \(member) is not a voter, or this node does not have the key")
        }
        return Base32.text(key.bytes)
    }

}

extension NodeCalls {
    private static let keyLimit = Duration.seconds(2)

    package var holdsClusterKey: Bool { files.clusterKey() != nil }

    /// The key that this node holds. Without one it asks all voters in turn, as the leader may lack it, too, and keeps
    /// what it gets.
    /// - Returns: nil when none of them has it for this node now.
    /// - Throws: when it cannot be kept.
    package func clusterKey() async throws -> ClusterKey? {
        if let held = files.clusterKey() { return held }
        let (nodes, membership) = try await state.read { (try $0.nodes(), try $0.meta().configuration.membership) }
        for node in nodes where node.id != own && membership.isVoter(node.member) {
            let answer: ClusterKeyCall.Answer
            do { answer = try await ask(ClusterKeyCall.clusterKey, of: node, deadline: Self.keyLimit) } catch {
                log.debug(
                    "cannot get the cluster key from a voter", metadata: ["node": "\(node.name)", "error": "\(error)"])
                continue
            }
            guard let key = answer.key.flatMap({ Base32.bytes($0) }).flatMap({ ClusterKey($0) }) else { continue }
            try files.write(key)
            log.info("received the cluster key", metadata: ["from": "\(node.name)"])
            return key
        }
        return nil
    }

}
