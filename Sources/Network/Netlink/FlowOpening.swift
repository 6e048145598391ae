// SPDX-License-Identifier: Apache-2.0
internal import CNetlink
internal import Glibc
internal import Model

/// A connection that the node itself is about to open, and what becomes of it on its way.
struct FlowOpening: Sendable {
    var transport: PortProtocol
    var source: IPv4Address
    var sourcePort: UInt16
    var destination: IPv4Address
    var destinationPort: UInt16
    /// Who gets it, at the same port.
    var endpoint: IPv4Address
    /// Whom the endpoint sees; nil: the source.
    var client: IPv6Address?
}

extension FlowTable {
    /// Has the kernel translate a connection so, whatever the rules say. To be called before its first packet.
    func prepare(_ opening: FlowOpening) throws(NetworkError) {
        let new = UInt32(IPCTNL_MSG_CT_NEW.rawValue)
        do throws(NetworkError) { return try send(opening, new) } catch {
            guard error.errno == EEXIST else { throw error }
        }
        // The port had another connection, which has ended: the kernel remembers such for two minutes.
        try send(opening, UInt32(IPCTNL_MSG_CT_DELETE.rawValue))
        try send(opening, new)
    }

    /// Until the first packet.
    private static let patienceSeconds: UInt32 = 10

    private func send(_ opening: FlowOpening, _ kind: UInt32) throws(NetworkError) {
        let isNew = kind == IPCTNL_MSG_CT_NEW.rawValue
        guard let message = makeMessage(kind, flags: isNew ? NLM_F_CREATE | NLM_F_EXCL : 0) else {
            throw .noMemory(for: "a netlink request")
        }
        let (from, to) = (
            (bytes(opening.source), opening.sourcePort), (bytes(opening.destination), opening.destinationPort)
        )
        let number: UInt8 = opening.transport == .tcp ? HostPort.tcpNumber : HostPort.udpNumber
        put(message, CTA_TUPLE_ORIG, number, from, to)
        if isNew {
            put(message, CTA_TUPLE_REPLY, number, to, from)
            nla_put_u32(message, Int32(CTA_TIMEOUT.rawValue), Self.patienceSeconds.bigEndian)
            if opening.endpoint != opening.destination { translate(message, CTA_NAT_DST, to: bytes(opening.endpoint)) }
            if twins != nil, let client = opening.client { translate(message, CTA_NAT_SRC, to: client.bytes) }
        }
        // Frees the message.
        try socket.request("cannot prepare a connection to \(opening.endpoint)", tolerating: isNew ? [] : [ENOENT]) {
            nl_send_sync($0, message)
        }
    }

    private func bytes(_ address: IPv4Address) -> [UInt8] {
        twins?[address].bytes ?? withUnsafeBytes(of: address.value.bigEndian) { Array($0) }
    }

    /// The same address at both ends of the range, and any port.
    private func translate(_ message: OpaquePointer, _ kind: ctattr_type, to address: [UInt8]) {
        let ends = twins == nil ? [CTA_NAT_V4_MINIP, CTA_NAT_V4_MAXIP] : [CTA_NAT_V6_MINIP, CTA_NAT_V6_MAXIP]
        Self.nest(message, kind.rawValue) {
            for end in ends { nla_put(message, Int32(end.rawValue), Int32(address.count), address) }
        }
    }

    func put(
        _ message: OpaquePointer, _ kind: ctattr_type, _ number: UInt8, _ from: ([UInt8], UInt16),
        _ to: ([UInt8], UInt16)
    ) {
        let kinds = twins == nil ? (CTA_IP_V4_SRC, CTA_IP_V4_DST) : (CTA_IP_V6_SRC, CTA_IP_V6_DST)
        Self.nest(message, kind.rawValue) {
            Self.nest(message, CTA_TUPLE_IP.rawValue) {
                for (kind, bytes) in [(kinds.0, from.0), (kinds.1, to.0)] {
                    nla_put(message, Int32(kind.rawValue), Int32(bytes.count), bytes)
                }
            }
            Self.nest(message, CTA_TUPLE_PROTO.rawValue) {
                nla_put_u8(message, Int32(CTA_PROTO_NUM.rawValue), number)
                nla_put_u16(message, Int32(CTA_PROTO_SRC_PORT.rawValue), from.1.bigEndian)
                nla_put_u16(message, Int32(CTA_PROTO_DST_PORT.rawValue), to.1.bigEndian)
            }
        }
    }

    func makeMessage(_ kind: UInt32, flags: Int32) -> OpaquePointer? {
        nfnlmsg_alloc_simple(
            UInt8(NFNL_SUBSYS_CTNETLINK), UInt8(kind), flags, UInt8(twins == nil ? AF_INET : AF_INET6), 0)
    }
}
