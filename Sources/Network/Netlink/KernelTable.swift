// SPDX-License-Identifier: Apache-2.0
internal import CNetlink
internal import Glibc

/// Questions about a table of nftables in the calling thread's namespace, for which libnftables would read all of it.
struct KernelTable {
    struct Heading: Equatable, Sendable {
        /// The kernel gives it to no later table. 0 before Linux 4.16.
        var handle: UInt64 = 0
        /// Switched off: no packet meets it.
        var isDormant = false
    }

    private let family: UInt8
    private let name: String

    /// - Parameter table: with its family, which is `inet`, `ip` or `ip6`: `ip filter`.
    init(_ table: String) {
        // NFPROTO_INET, NFPROTO_IPV6, NFPROTO_IPV4
        family = table.hasPrefix("inet ") ? 1 : (table.hasPrefix("ip6 ") ? 10 : 2)
        name = String(table.split(separator: " ").last ?? "")
    }

    /// Nil when there is no such table.
    func heading() throws(NetworkError) -> Heading? {
        var heading: Heading?
        // NFT_MSG_GETTABLE; NFTA_TABLE_FLAGS is 2, NFTA_TABLE_HANDLE 4.
        try ask(1, set: nil) { (attributes: [NetlinkAttributes.Found]) -> Bool in
            var found = Heading()
            for attribute in attributes {
                var number: UInt64 = 0
                for byte in attribute.value { number = (number << 8) | UInt64(byte) }
                if attribute.type == 2 { found.isDormant = (number & 1) == 1 }
                if attribute.type == 4 { found.handle = number }
            }
            heading = found
            return false
        }
        return heading
    }

    /// Whether a set or map has at least so many elements. No more than those are read.
    func has(_ count: Int, in set: String) throws(NetworkError) -> Bool {
        var found: Int = 0
        // NFT_MSG_GETSETELEM; NFTA_SET_ELEM_LIST_ELEMENTS is 3.
        try ask(13, set: set) { (attributes: [NetlinkAttributes.Found]) -> Bool in
            for attribute in attributes where attribute.type == 3 {
                found += NetlinkAttributes.parse(attribute.value).count
            }
            return found < count
        }
        return found >= count
    }

    /// On a socket of its own, as a list may be left unread. What is not there gives no answer.
    /// - Parameter take: gets each answer, and says whether it wants another.
    private func ask(
        _ type: UInt8, set: String?, take: ([NetlinkAttributes.Found]) -> Bool
    ) throws(NetworkError) {
        let what: String = "cannot read nftables table `\(name)`"
        var attributes = NetlinkAttributes()
        attributes.put(1, text: name)
        if let set { attributes.put(2, text: set) }
        // struct nlmsghdr: length, type in subsystem nftables (10), a request for one or for all; then struct nfgenmsg.
        var request: [UInt8] = NetlinkAttributes.bytes(of: UInt32(20 + attributes.bytes.count))
        let scope: UInt8 = set == nil ? 0 : 3
        let header: [UInt8] = [type, 10, 1, scope, 0, 0, 0, 0, 0, 0, 0, 0, family, 0, 0, 0]
        request.append(contentsOf: header)
        request.append(contentsOf: attributes.bytes)
        let socket: Descriptor = try ChangeWatch.open(NETLINK_NETFILTER, groups: 0)
        guard send(socket.raw, request, request.count, 0) == request.count else { throw .system(what, errno: errno) }
        let bufferBytes: Int = 1 << 15
        var buffer = [UInt8](repeating: 0, count: bufferBytes)
        while true {
            // The kernel has answered by the time it returns from the call before.
            let count: Int = recv(socket.raw, &buffer, bufferBytes, Int32(MSG_DONTWAIT))
            guard count >= 20 else { throw .system(what, errno: count < 0 ? errno : EBADMSG) }
            var start: Int = 0
            while start + 20 <= count {
                let message: ArraySlice<UInt8> = buffer[start..<count]
                let length: Int = Int(NetlinkAttributes.number(message.prefix(4), as: UInt32.self) ?? 0)
                guard length >= 20, length <= message.count else { throw .system(what, errno: EBADMSG) }
                guard buffer[start + 5] == 10 else {
                    // NLMSG_ERROR and NLMSG_DONE begin with a code.
                    let code: Int32 = NetlinkAttributes.number(message.dropFirst(16).prefix(4), as: Int32.self) ?? 0
                    if code == 0 || code == -ENOENT { return }
                    throw .system(what, errno: -code)
                }
                if !take(NetlinkAttributes.parse(message.prefix(length).dropFirst(20))) { return }
                start += (length + 3) / 4 * 4
            }
        }
    }
}
