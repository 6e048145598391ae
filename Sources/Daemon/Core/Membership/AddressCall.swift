// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Model
internal import Raft
package import Replication

/// Calls between nodes about their addresses.
package enum AddressCall: NodeCall {
    /// Connect to these ports of an address that the caller wants to move to, and expect the nonce there.
    case probeAddress(KnockCall)
    /// List the addresses that connected peers have announced.
    case peerAddresses

    package struct Answer: Codable, Sendable {
        /// The reason for each port that could not be reached.
        var closed: [Int: String]?
        var peers: [AnnouncedAddress]?
    }

    struct AnnouncedAddress: Codable, Sendable {
        var member: MemberID
        var address: String
    }

    package static func register(with calls: NodeCalls, transport: PeerTransport?) {
        calls.register(Self.self) { call, _ in
            switch call {
            case .probeAddress(let probe):
                let nonce: [UInt8] = Hexadecimal.bytes(probe.nonce) ?? []
                return Answer(
                    closed: await NonceListener.closed(probe.ports.prefix(2), of: probe.address, nonce: nonce))
            case .peerAddresses:
                let announced: [MemberID: PeerAddress] = transport?.announcedAddresses ?? [:]
                return Answer(peers: announced.map { AnnouncedAddress(member: $0.key, address: "\($0.value)") })
            }
        }
    }
}
