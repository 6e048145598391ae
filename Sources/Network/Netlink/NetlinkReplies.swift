// SPDX-License-Identifier: Apache-2.0
internal import CNetlink
internal import Glibc

extension NetlinkSocket {
    /// A message of the kernel. The pointer is valid only during the call that receives it.
    typealias Reply = UnsafeMutablePointer<nlmsghdr>

    /// Requests a list from the kernel, and starts again if the list changes while it is read.
    /// - Parameters:
    ///   - what: for the error, e.g. "cannot read the link `hm.wg`".
    ///   - tolerating: errno values that mean the list is empty.
    ///   - parse: returns nil for a message to skip.
    func dump<Item>(
        _ what: String, type: Int32, body: [UInt8], tolerating: [Int32] = [], parse: (Reply) -> Item?
    ) throws(NetworkError) -> [Item] {
        var items: [Item] = []
        var body = body
        try request(what, tolerating: tolerating) { raw in
            var status = -NLE_DUMP_INTR
            for _ in 0..<Self.dumpTries where status == -NLE_DUMP_INTR {
                items = []
                let sent = nl_send_simple(raw, type, NLM_F_DUMP, &body, body.count)
                status = sent < 0 ? sent : Self.receive(on: raw) { if let item = parse($0) { items.append(item) } }
            }
            return status
        }
        return items
    }

    /// Passes each reply to the request that was just sent to `handle`.
    /// - Returns: libnl's status.
    static func receive(on socket: OpaquePointer, _ handle: (Reply) -> Void) -> Int32 {
        withoutActuallyEscaping(handle) { handle in
            let receiver = Receiver(handle)
            nl_socket_modify_cb(
                socket, NL_CB_VALID, NL_CB_CUSTOM,
                { message, context in
                    guard let message, let context, let header = nlmsg_hdr(message) else {
                        return Int32(NL_SKIP.rawValue)
                    }
                    Unmanaged<Receiver>.fromOpaque(context).takeUnretainedValue().handle(header)
                    return Int32(NL_OK.rawValue)
                }, Unmanaged.passUnretained(receiver).toOpaque())
            defer { nl_socket_modify_cb(socket, NL_CB_VALID, NL_CB_DEFAULT, nil, nil) }
            return withExtendedLifetime(receiver) { nl_recvmsgs_default(socket) }
        }
    }

    /// Carries a closure through libnl's context pointer.
    private final class Receiver {
        let handle: (Reply) -> Void

        init(_ handle: @escaping (Reply) -> Void) { self.handle = handle }
    }
}
