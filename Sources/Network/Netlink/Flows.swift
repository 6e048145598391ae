// SPDX-License-Identifier: Apache-2.0
internal import CNetlink
internal import Glibc
internal import Model

/// A tracked connection: what its opener meant, and who answers.
struct Flow: Hashable, Sendable {
    var protocolNumber: UInt8
    var source: IPv4Address
    var destination: IPv4Address
    /// 0 for protocols without ports.
    var destinationPort: UInt16
    var answering: IPv4Address
    var answeringPort: UInt16
    /// Not while its first packet is all there is.
    var isAnswered = true

    var isTranslated: Bool { destination != answering }
}

/// Which flows the kernel is asked for; one that cannot filter (before 5.8) gives all of them, so callers look again.
enum FlowFilter {
    case openedBy(IPv4Address)
    case answeredBy(IPv4Address)
    case ofProtocol(UInt8)
    /// The same, without those that were answered.
    case unanswered(UInt8)
}

/// The connection tracking table of a namespace. What `twins` of IPv6 say to each other is given, and found, as what they are the
/// twins of.
struct FlowTable: ~Copyable {
    let socket: NetlinkSocket
    let twins: IPv6Twins?

    /// - Parameter twins: nil for connections of IPv4.
    init(twins: IPv6Twins? = nil) throws(NetworkError) {
        socket = try NetlinkSocket(family: NETLINK_NETFILTER)
        self.twins = twins
    }

    /// Forgets flows: the next packet of each is balanced anew, or refused. The kernel walks its whole table.
    /// - Returns: how many.
    @discardableResult
    func delete(_ filter: FlowFilter, where matches: (Flow) -> Bool) throws(NetworkError) -> Int {
        let found = try all(filter)
        defer { for raw in found { nfnl_ct_put(raw) } }
        var deleted = 0
        for raw in found {
            guard let flow = Self.flow(raw, twins), matches(flow) else { continue }
            // Answered since the list was made: who got that answer would wait for the rest in vain.
            if case .unanswered = filter, isAnswered(raw) { continue }
            let own = message(about: raw, IPCTNL_MSG_CT_DELETE.rawValue)
            try socket.request("cannot delete a conntrack entry for \(flow.answering)", tolerating: [ENOENT]) {
                // Frees the message.
                if let own { nl_send_sync($0, own) } else { nfnl_ct_del($0, raw, 0) }
            }
            deleted += 1
        }
        return deleted
    }

    /// Whether it is by now. One that is gone is not.
    private func isAnswered(_ raw: OpaquePointer) -> Bool {
        guard let message = message(about: raw, IPCTNL_MSG_CT_GET.rawValue) else { return false }
        defer { nlmsg_free(message) }
        guard let found = try? flows(message, isOne: true) else { return false }
        defer { for raw in found { nfnl_ct_put(raw) } }
        return found.contains { nfnl_ct_get_status($0) & IPS_SEEN_REPLY.rawValue != 0 }
    }

    /// A request about this very flow, by the addresses and ports of its answers. What its opener wrote is that of another connection
    /// by now where a client has taken the port again, and so is the kernel's number of it.
    /// - Returns: nil for a protocol without ports, or without memory.
    private func message(about raw: OpaquePointer, _ kind: UInt32) -> OpaquePointer? {
        func bytes(_ address: OpaquePointer?) -> [UInt8]? {
            guard let address, let start = nl_addr_get_binary_addr(address) else { return nil }
            return Array(UnsafeRawBufferPointer(start: start, count: Int(nl_addr_get_len(address))))
        }
        guard nfnl_ct_test_src_port(raw, 1) != 0, nfnl_ct_test_dst_port(raw, 1) != 0,
            let source = bytes(nfnl_ct_get_src(raw, 1)), let destination = bytes(nfnl_ct_get_dst(raw, 1)),
            let message = makeMessage(kind, flags: 0)
        else { return nil }
        let (from, to) = (nfnl_ct_get_src_port(raw, 1), nfnl_ct_get_dst_port(raw, 1))
        put(message, CTA_TUPLE_REPLY, nfnl_ct_get_proto(raw), (source, from), (destination, to))
        return message
    }

    /// Like `list`, also on kernels that cannot filter.
    private func all(_ filter: FlowFilter) throws(NetworkError) -> [OpaquePointer] {
        do throws(NetworkError) { return try list(filter) } catch {
            guard error.errno == EINVAL || error.errno == EOPNOTSUPP else { throw error }
            return try list(nil)
        }
    }

    /// The TCP connections that these addresses have opened in the last two minutes, counted by destination.
    func calls(from sources: Set<IPv4Address>, includingAnswered: Bool) throws(NetworkError) -> [ContainerCalls] {
        let tcp: UInt8 = UInt8(IPPROTO_TCP)
        let found: [OpaquePointer] = try all(includingAnswered ? .ofProtocol(tcp) : .unanswered(tcp))
        defer { for raw in found { nfnl_ct_put(raw) } }
        var counts: [ContainerCalls: Int64] = [:]
        for raw in found {
            guard let flow = Self.flow(raw, twins), flow.protocolNumber == tcp, sources.contains(flow.source),
                includingAnswered || !flow.isAnswered
            else { continue }
            let call: ContainerCalls = ContainerCalls(
                source: flow.source, destination: flow.answering, port: HostPort(flow.answeringPort, protocol: .tcp),
                outcome: flow.isAnswered ? .answered : .unanswered)
            counts[call, default: 0] += 1
        }
        return counts.map { call, count in
            var counted: ContainerCalls = call
            counted.count = count
            return counted
        }
    }

    /// `TCP_CONNTRACK_ESTABLISHED`
    private static let established: UInt8 = 3

    /// Whether somebody has an open TCP connection to an address.
    func isConnected(_ address: IPv4Address) throws(NetworkError) -> Bool {
        let found = try all(.answeredBy(address))
        defer { for raw in found { nfnl_ct_put(raw) } }
        let twins = twins
        return found.contains { raw in
            nfnl_ct_test_tcp_state(raw) != 0 && nfnl_ct_get_tcp_state(raw) == Self.established
                && Self.flow(raw, twins)?.answering == address
        }
    }

    /// - Returns: who answers it; nil when the kernel does not know it any more.
    func answering(_ connection: ProxyRequestLine.Connection) -> IPv4Address? {
        guard let wanted = nfnl_ct_alloc(),
            let source = try? NetlinkAddress(connection.source),
            let destination = try? NetlinkAddress(connection.destination)
        else { return nil }
        defer { nfnl_ct_put(wanted) }
        nfnl_ct_set_family(wanted, UInt8(AF_INET))
        nfnl_ct_set_proto(wanted, UInt8(IPPROTO_TCP))
        nfnl_ct_set_src(wanted, 0, source.raw)
        nfnl_ct_set_dst(wanted, 0, destination.raw)
        nfnl_ct_set_src_port(wanted, 0, connection.sourcePort)
        nfnl_ct_set_dst_port(wanted, 0, connection.destinationPort)
        var message: OpaquePointer?
        guard nfnl_ct_build_query_request(wanted, 0, &message) == 0, let message else { return nil }
        defer { nlmsg_free(message) }
        // One that is gone is no fault.
        guard let found = try? flows(message, isOne: true) else { return nil }
        defer { for raw in found { nfnl_ct_put(raw) } }
        return found.first.flatMap { Self.flow($0, nil) }?.answering
    }

    /// The caller puts each of them.
    private func list(_ filter: FlowFilter?) throws(NetworkError) -> [OpaquePointer] {
        guard let message = makeMessage(IPCTNL_MSG_CT_GET.rawValue, flags: NLM_F_REQUEST | NLM_F_DUMP) else {
            throw .noMemory(for: "a netlink request")
        }
        defer { nlmsg_free(message) }
        if let filter { Self.put(filter, twins, message) }
        return try flows(message)
    }

    /// What the kernel answers. The caller puts each of them.
    /// - Parameter isOne: it then ends with a receipt, and not with a message that says so.
    private func flows(_ message: OpaquePointer, isOne: Bool = false) throws(NetworkError) -> [OpaquePointer] {
        var found: [OpaquePointer] = []
        try socket.request("cannot list conntrack entries") { raw in
            if isOne { nl_socket_modify_cb(raw, NL_CB_ACK, NL_CB_CUSTOM, { _, _ in Int32(NL_STOP.rawValue) }, nil) }
            defer { if isOne { nl_socket_modify_cb(raw, NL_CB_ACK, NL_CB_DEFAULT, nil, nil) } }
            let sent = nl_send_auto(raw, message)
            guard sent >= 0 else { return sent }
            return NetlinkSocket.receive(on: raw) { header in
                var flow: OpaquePointer?
                if nfnlmsg_ct_parse(header, &flow) == 0, let flow { found.append(flow) }
            }
        }
        return found
    }

    // Bits of CTA_FILTER_*_FLAGS; the kernel's header keeps them to itself (net/netfilter/nf_internals.h).
    private static let byAddress: UInt32 = 1 << 0
    private static let byProtocol: UInt32 = 1 << 3

    /// Attributes in an attribute.
    static func nest(_ message: OpaquePointer, _ type: UInt32, _ body: () -> Void) {
        let start = nla_nest_start(message, Int32(type))
        body()
        nla_nest_end(message, start)
    }

    private static func put(_ filter: FlowFilter, _ twins: IPv6Twins?, _ message: OpaquePointer) {
        func nest(_ type: UInt32, _ body: () -> Void) { Self.nest(message, type, body) }
        let flags: (original: UInt32, reply: UInt32)
        if case .unanswered = filter {
            // Of the bits in the mask none may be set. Kernels before 5.14 do not look at them.
            nla_put_u32(message, Int32(CTA_STATUS.rawValue), 0)
            nla_put_u32(message, Int32(CTA_STATUS_MASK.rawValue), IPS_SEEN_REPLY.rawValue.bigEndian)
        }
        switch filter {
        case .openedBy(let address), .answeredBy(let address):
            let opened = if case .openedBy = filter { true } else { false }
            nest((opened ? CTA_TUPLE_ORIG : CTA_TUPLE_REPLY).rawValue) {
                nest(CTA_TUPLE_IP.rawValue) {
                    if let twins {
                        nla_put(message, Int32(CTA_IP_V6_SRC.rawValue), 16, twins[address].bytes)
                    } else {
                        nla_put_u32(message, Int32(CTA_IP_V4_SRC.rawValue), address.value.bigEndian)
                    }
                }
            }
            flags = opened ? (byAddress, 0) : (0, byAddress)
        case .ofProtocol(let number), .unanswered(let number):
            nest(CTA_TUPLE_ORIG.rawValue) {
                nest(CTA_TUPLE_PROTO.rawValue) { nla_put_u8(message, Int32(CTA_PROTO_NUM.rawValue), number) }
            }
            flags = (byProtocol, 0)
        }
        nest(CTA_FILTER.rawValue) {
            nla_put_u32(message, Int32(CTA_FILTER_ORIG_FLAGS.rawValue), flags.original)
            nla_put_u32(message, Int32(CTA_FILTER_REPLY_FLAGS.rawValue), flags.reply)
        }
    }

    private static func flow(_ raw: OpaquePointer, _ twins: IPv6Twins?) -> Flow? {
        guard let source = NetlinkAddress.subnet(nfnl_ct_get_src(raw, 0), twins),
            let destination = NetlinkAddress.subnet(nfnl_ct_get_dst(raw, 0), twins),
            let answering = NetlinkAddress.subnet(nfnl_ct_get_src(raw, 1), twins)
        else { return nil }
        return Flow(
            protocolNumber: nfnl_ct_get_proto(raw),
            source: source.network,
            destination: destination.network,
            destinationPort: nfnl_ct_test_dst_port(raw, 0) != 0 ? nfnl_ct_get_dst_port(raw, 0) : 0,
            answering: answering.network,
            answeringPort: nfnl_ct_test_src_port(raw, 1) != 0 ? nfnl_ct_get_src_port(raw, 1) : 0,
            isAnswered: nfnl_ct_get_status(raw) & IPS_SEEN_REPLY.rawValue != 0
        )
    }
}
