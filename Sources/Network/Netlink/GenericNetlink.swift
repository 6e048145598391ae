// SPDX-License-Identifier: Apache-2.0
internal import CNetlink
internal import Glibc
internal import Model

/// Generic netlink: parts of the kernel that are found by a name, and whose messages begin with a header of their own.
extension NetlinkSocket {
    /// Command, version and two bytes nobody uses (`genlmsghdr`).
    static let genericHeaderBytes = 4
    /// Who knows the others: its number, the question, and the attributes of an answer (<linux/genetlink.h>).
    private static let controller: (id: UInt16, list: UInt8, version: UInt8) = (16, 3, 1)
    private static let familyAttributes: (id: UInt16, name: UInt16) = (1, 2)

    /// Number by which this kernel calls a part; nil when it has none of the name.
    func family(named name: String) throws(NetworkError) -> UInt16? {
        let question = [Self.controller.list, Self.controller.version, 0, 0]
        for message in try ask("cannot list generic netlink families", Self.controller.id, question) {
            let attributes = NetlinkAttributes.parse(message.dropFirst(Self.genericHeaderBytes))
            guard let found = attributes.first(where: { $0.type == Self.familyAttributes.name }),
                NetlinkAttributes.text(found.value) == name,
                let number = attributes.first(where: { $0.type == Self.familyAttributes.id })
            else { continue }
            return NetlinkAttributes.number(number.value, as: UInt16.self)
        }
        return nil
    }

    /// Everything the kernel lists for a message.
    /// - Parameters:
    ///   - what: for the error, e.g. "cannot read the link `hm.wg`".
    ///   - tolerating: errno values that mean there is nothing.
    /// - Returns: messages from their own headers on.
    func ask(
        _ what: String, _ family: UInt16, _ body: [UInt8], tolerating: [Int32] = []
    ) throws(NetworkError) -> [[UInt8]] {
        try dump(what, type: Int32(family), body: body, tolerating: tolerating) { header in
            nlmsg_data(header).map { Array(UnsafeRawBufferPointer(start: $0, count: Int(nlmsg_datalen(header)))) }
        }
    }

    /// A message whose only answer is that it was carried out.
    /// - Parameter body: fits a page of memory.
    func tell(_ what: String, _ family: UInt16, _ body: [UInt8]) throws(NetworkError) {
        guard let message = nlmsg_alloc_simple(Int32(family), 0) else { throw .noMemory(for: "a netlink request") }
        var body = body
        let status = nlmsg_append(message, &body, body.count, Int32(NLMSG_ALIGNTO))
        guard status == 0 else {
            nlmsg_free(message)
            throw .netlink(what, status: status, errno: 0, text: "")
        }
        // Frees the message, whatever comes of it.
        try request(what) { nl_send_sync($0, message) }
    }
}
