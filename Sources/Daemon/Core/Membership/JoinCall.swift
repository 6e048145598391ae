// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Model
internal import Raft
package import Replication
internal import Store

/// Calls that check whether a machine can join.
package enum JoinCall: NodeCall {
    /// Ways to and from a machine that wants to join.
    case knock(KnockCall)

    package struct Answer: Codable, Sendable {
        package var knock: KnockAnswer?

        package init(knock: KnockAnswer? = nil) {
            self.knock = knock
        }
    }
}

/// How a machine that wants to join is tried. It does its part at the same time.
package struct KnockCall: Codable, Sendable {
    package var address: IPv4Address
    /// Where it listens and answers with the nonce; empty where it cannot.
    package var ports: [Int]
    /// 16 bytes, hexadecimal.
    var nonce: String
    /// The node's private address to send from; nil for its cluster address. Nodes before 0.5.0 ignore this and `mtu`.
    var source: IPv4Address?
    /// In bytes, the size of the largest packet.
    var mtu: Int?
}

package struct KnockAnswer: Codable, Sendable {
    /// Ports that could not be reached, with why.
    var closed: [Int: String]
    /// What came to the overlay's port.
    package var heard: Knocks
    /// Why that could not be tried.
    package var fault: String?
}

extension JoinCall {
    package static let knockLimit = Duration.seconds(2)

    /// - Parameter own: nil for a node that no machine can join.
    package static func register(with calls: NodeCalls, networking: any Networking, own: NodeEndpoint?) {
        calls.register(Self.self) { [state = calls.state] call, _ in
            switch call {
            case .knock(let call): Answer(knock: try await knock(call, own: own, state: state, networking: networking))
            }
        }
    }

    private static func knock(_ call: KnockCall, own: NodeEndpoint?, state: StateMachine, networking: any Networking)
        async throws -> KnockAnswer
    {
        guard let nonce = Hexadecimal.bytes(call.nonce), nonce.count == NonceListener.nonceBytes, let own else {
            throw Problem(.badRequest, "a connectivity check requires a nonce of \(NonceListener.nonceBytes) bytes")
        }
        // The overlay does not choose its source address on a private network, so the test must not either.
        if let source = call.source, !own.local.contains(source) || HostAddresses.source(toward: call.address) != source
        {
            return KnockAnswer(closed: [:], heard: [], fault: "no route leads from \(source) to \(call.address)")
        }
        let port: UInt16 = try await state.read { try $0.settings().underlayPort }
        var end = OverlayEnd(address: call.source ?? own.local[0], port: port)
        end.mtuLimit = call.mtu
        async let closed = NonceListener.closed(call.ports.prefix(4), of: call.address, nonce: nonce)
        var answer = KnockAnswer(closed: [:], heard: [])
        do {
            answer.heard =
                try await networking.knock([call.address], from: end, nonce: nonce, within: Self.knockLimit)[
                    call.address] ?? []
        } catch { answer.fault = reason(for: error).message }
        answer.closed = await closed
        return answer
    }

}
