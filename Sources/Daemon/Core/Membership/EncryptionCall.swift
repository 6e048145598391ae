// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Model
package import Replication
internal import Store

/// The calls with which a running cluster turns on encryption.
package enum EncryptionCall: NodeCall {
    /// Whether the node could encrypt. It changes nothing.
    case encryptionCheck
    /// The stage that the node's kernel has reached, with a state that is at least at this index.
    case encryptionProgress(since: UInt64)
    /// Sends packets through the tunnels to all other nodes, which do the same at the same time.
    case encryptionTest(nonce: [UInt8])

    package struct Answer: Codable, Sendable {
        /// Nil while the node is behind.
        package var stage: EncryptionStage?
        package var fault: Reason?
    }

    package static let testLimit: Duration = .seconds(3)

    package static func register(with calls: NodeCalls, networking: any Networking, follower: NodeFollower?) {
        guard let follower else { return }
        calls.register(Self.self) { [own = calls.own, state = calls.state] call, _ in
            switch call {
            case .encryptionCheck:
                // The tunnel of an attempt that was just undone still has the port.
                guard follower.encryptionProgress.answer.stage ?? .off == .off else { return Answer() }
                let problem = try await networking.problemOfEncryption()
                return Answer(fault: problem.map { Reason(.networkFailed, $0.detail, hint: $0.hint) })
            case .encryptionProgress(let since):
                let progress = follower.encryptionProgress
                if progress.index < since || progress.answer.stage == nil { follower.nodesChanged() }
                return progress.index < since ? Answer() : progress.answer
            case .encryptionTest(let nonce):
                return Answer(fault: try await test(nonce, own: own, state, networking))
            }
        }
    }

    /// The packets go to the overlay's port at the far end of each tunnel, so they pass the same rules as real traffic.
    private static func test(_ nonce: [UInt8], own: NodeID, _ state: StateMachine, _ networking: any Networking)
        async throws -> Reason?
    {
        let (node, remotes, port) = try await state.read {
            (try $0.node(own), try $0.remoteNodes(of: own), try $0.settings().overlayPort)
        }
        guard let node, nonce.count == NonceListener.nonceBytes else {
            throw Problem(.badRequest, "cannot test the tunnels: the node or the nonce is missing")
        }
        let heard = try await networking.knock(
            remotes.map(\.subnet.network), from: OverlayEnd(address: node.subnet.network, port: port), nonce: nonce,
            within: testLimit)
        guard let remote = remotes.first(where: { heard[$0.subnet.network] != .all }) else { return nil }
        // A tunnel's handshake needs both directions, so this end cannot tell which one is blocked.
        let path = "between node `\(remote.name)` and node `\(node.name)` are lost"
        guard heard[remote.subnet.network]?.contains(.small) == true else {
            return Reason(
                .networkFailed, "encrypted packets \(path) on UDP port \(StandardPorts.encrypted)",
                hint: "open UDP port \(StandardPorts.encrypted) on both nodes, in both directions, and try again")
        }
        return Reason(
            .networkFailed, "large encrypted packets \(path)", hint: "check the MTU: hivemind network doctor")
    }
}
