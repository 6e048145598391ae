// SPDX-License-Identifier: Apache-2.0
internal import CNetlink
internal import Glibc
internal import Model

/// Finds out whether the kernel can encrypt by trying: modules and configuration files tell less than the truth.
enum EncryptionProbe {
    /// No task can be named so, and it is not the link that encrypts.
    private static let linkName = "hm.try"

    /// Makes a link and removes it. Nil when that worked.
    static func obstacle() throws(NetworkError) -> Reason? {
        let socket = try NetlinkSocket()
        // One may be left of a daemon that was killed in between.
        do throws(NetworkError) { try socket.addWireGuard(linkName, tolerating: [EEXIST]) } catch {
            return error.reason
        }
        if let made = try socket.link(named: linkName) { try socket.deleteLink(made) }
        return nil
    }
}

extension NetlinkSocket {
    /// A link without keys, down.
    /// - Throws: `.unsupported` where the kernel has no WireGuard.
    func addWireGuard(_ name: String, tolerating: [Int32] = []) throws(NetworkError) {
        guard let link = rtnl_link_alloc() else { throw .noMemory(for: "a network interface") }
        defer { rtnl_link_put(link) }
        rtnl_link_set_name(link, name)
        rtnl_link_set_type(link, WireGuardMessage.family)
        do throws(NetworkError) {
            try request("cannot create interface `\(name)`", tolerating: tolerating) {
                rtnl_link_add($0, link, NLM_F_CREATE | NLM_F_EXCL)
            }
        } catch {
            guard error.errno == EOPNOTSUPP else { throw error }
            throw .noWireGuard
        }
    }
}

extension NetworkError {
    static let noWireGuard = Self(
        .unsupported,
        "this kernel does not support WireGuard, which is required to encrypt container traffic between nodes",
        hint: "load the module (modprobe wireguard), or boot a kernel that includes it, such as Debian's standard "
            + "kernel",
        errno: EOPNOTSUPP)
}
