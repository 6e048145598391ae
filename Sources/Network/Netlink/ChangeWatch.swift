// SPDX-License-Identifier: Apache-2.0
internal import CNetlink
internal import Glibc

/// Notices that links, addresses, routes or rules changed, in this namespace and in those of its containers.
///
/// Nothing is done while nothing changes: the kernel keeps the news until somebody looks, which costs a few calls. Belongs
/// to the namespace of the thread that makes it.
final class ChangeWatch {
    struct Changes: Equatable {
        /// Links, their settings, addresses or routes here.
        var here = false
        /// Namespaces of containers where they changed, as this one numbers them.
        var inside: Set<Int32> = []
        /// Rules, by somebody else than this object was told of.
        var rules = false
        /// Programs that removed something and still run.
        var removers: Set<String> = []
    }

    private let news: Descriptor
    private let questions: Descriptor
    private var generation: UInt32?
    private var legacy: [UInt32]?
    private var buffer = [UInt8](repeating: 0, count: 1 << 15)

    init() throws(NetworkError) {
        // RTNLGRP_IPV4_NETCONF (24), which has no mask of its own: settings of links.
        let settings: UInt32 = 1 << 23
        let groups: UInt32 = UInt32(RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV4_ROUTE | RTMGRP_IPV4_RULE)
        news = try Self.open(NETLINK_ROUTE, groups: groups | settings)
        questions = try Self.open(NETLINK_NETFILTER, groups: 0)
        // Without it (before Linux 4.2) changes inside of containers are found by the next thorough look.
        setOption(news.raw, Int32(SOL_NETLINK), Int32(NETLINK_LISTEN_ALL_NSID), 1)
        var wait = timeval(tv_sec: 2, tv_usec: 0)
        setsockopt(questions.raw, SOL_SOCKET, SO_RCVTIMEO, &wait, socklen_t(MemoryLayout<timeval>.size))
    }

    static func open(_ family: Int32, groups: UInt32) throws(NetworkError) -> Descriptor {
        let socket = Descriptor(raw: socket(AF_NETLINK, Int32(SOCK_RAW.rawValue | SOCK_CLOEXEC.rawValue), family))
        guard socket.raw >= 0 else { throw .system("cannot open netlink \(family)", errno: errno) }
        var address = sockaddr_nl()
        address.nl_family = sa_family_t(AF_NETLINK)
        address.nl_groups = groups
        let status = withSocketAddress(address) { bind(socket.raw, $0, $1) }
        guard status == 0 else { throw .system("cannot listen to netlink \(family)", errno: errno) }
        return socket
    }

    /// What changed since the last call; everything, the first time.
    /// - Parameter own: transactions of rules made by this program since then.
    func take(own: UInt32) -> Changes {
        var changes = Changes()
        drain(&changes)
        let now = readGeneration()
        changes.rules = generation == nil || now != generation.map { $0 &+ own }
        generation = now
        let size = LegacyTables.size()
        if size != legacy { changes.rules = true }
        legacy = size
        return changes
    }

    private func drain(_ changes: inout Changes) {
        // Bounded: what comes faster than it is read is found by the next look.
        for _ in 0..<10_000 {
            var control = [UInt8](repeating: 0, count: 64)
            let (count, controlBytes) = receive(&control)
            if count < 0, errno == EINTR { continue }
            if count < 0, errno == ENOBUFS {
                // Some of the news are lost.
                changes.here = true
                continue
            }
            guard count > 0 else { return }
            if let namespace = Self.namespace(control.prefix(controlBytes)) {
                changes.inside.insert(namespace)
            } else {
                changes.here = true
                note(buffer.prefix(count), &changes)
            }
        }
    }

    private func receive(_ control: inout [UInt8]) -> (count: Int, control: Int) {
        buffer.withUnsafeMutableBytes { bytes in
            control.withUnsafeMutableBytes { extra in
                var part = iovec(iov_base: bytes.baseAddress, iov_len: bytes.count)
                return withUnsafeMutablePointer(to: &part) { part in
                    var message = msghdr()
                    message.msg_iov = part
                    message.msg_iovlen = 1
                    message.msg_control = extra.baseAddress
                    message.msg_controllen = extra.count
                    let count = recvmsg(news.raw, &message, Int32(MSG_DONTWAIT))
                    return (count, count < 0 ? 0 : Int(message.msg_controllen))
                }
            }
        }
    }

    /// Nil for news of the own namespace: those of others come with its number.
    private static func namespace(_ control: ArraySlice<UInt8>) -> Int32? {
        // struct cmsghdr: length, level, type; then the number.
        guard control.count >= 20 else { return nil }
        return control.withUnsafeBytes { raw in
            guard raw.loadUnaligned(fromByteOffset: 8, as: Int32.self) == Int32(SOL_NETLINK),
                raw.loadUnaligned(fromByteOffset: 12, as: Int32.self) == Int32(NETLINK_LISTEN_ALL_NSID)
            else { return nil }
            let number = raw.loadUnaligned(fromByteOffset: 16, as: Int32.self)
            return number < 0 ? nil : number
        }
    }

    /// Who sent a removal: a program's first socket has the program's own number.
    private func note(_ message: ArraySlice<UInt8>, _ changes: inout Changes) {
        guard message.count >= 16, changes.removers.count < 4 else { return }
        let (type, sender) = message.withUnsafeBytes {
            ($0.loadUnaligned(fromByteOffset: 4, as: UInt16.self), $0.loadUnaligned(fromByteOffset: 12, as: Int32.self))
        }
        guard [RTM_DELLINK, RTM_DELADDR, RTM_DELROUTE].contains(Int(type)), sender > 0, sender != getpid(),
            let file = fopen("/proc/\(sender)/comm", "re")
        else { return }
        defer { fclose(file) }
        var name = [CChar](repeating: 0, count: 64)
        guard fgets(&name, Int32(name.count), file) != nil else { return }
        changes.removers.insert(
            String(decoding: name.prefix { $0 > 31 }.map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self))
    }

    /// Every transaction of rules makes it one more. Nil when the kernel does not say.
    ///
    /// The news of nftables would tell whose table it was, but while anybody listens the kernel takes 8 KiB for each element of
    /// everybody's transactions: gigabytes for a neighbour's block list.
    private func readGeneration() -> UInt32? {
        // struct nlmsghdr and struct nfgenmsg: NFT_MSG_GETGEN (16) of subsystem nftables (10), a plain request.
        var request = [UInt8](repeating: 0, count: 20)
        (request[0], request[4], request[5], request[6]) = (20, 16, 10, 1)
        guard send(questions.raw, request, request.count, 0) == request.count else { return nil }
        let count = recv(questions.raw, &buffer, buffer.count, 0)
        // NFTA_GEN_ID is the first attribute: its length, type 1, and four bytes.
        guard count >= 28 else { return nil }
        return buffer.withUnsafeBytes {
            guard $0.loadUnaligned(fromByteOffset: 22, as: UInt16.self) & 0x3fff == 1 else { return nil }
            return UInt32(bigEndian: $0.loadUnaligned(fromByteOffset: 24, as: UInt32.self))
        }
    }
}
