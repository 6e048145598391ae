// SPDX-License-Identifier: Apache-2.0
internal import CNetlink
internal import Glibc
internal import Model

/// Speaks with WireGuard about links of the namespace of the thread that makes it. One user at a time.
struct WireGuardSocket: ~Copyable {
    private let socket: NetlinkSocket
    private let family: UInt16

    /// - Throws: `.unsupported` where the kernel has no WireGuard; its module is there once a link was made.
    init() throws(NetworkError) {
        let socket = try NetlinkSocket(family: NETLINK_GENERIC)
        guard let family = try socket.family(named: WireGuardMessage.family) else { throw .noWireGuard }
        self.socket = socket
        self.family = family
    }

    /// Nil when there is no such link, or it is of another kind.
    func device(_ link: String) throws(NetworkError) -> WireGuardDevice? {
        let answer = try socket.ask(
            "cannot read interface `\(link)`", family, WireGuardMessage.get(link), tolerating: [ENODEV, EOPNOTSUPP])
        return answer.isEmpty ? nil : WireGuardDevice(answer)
    }

    /// - Throws: `.busy` when the link is up and a program has the port.
    func set(_ link: String, _ encryption: OverlayEncryption) throws(NetworkError) {
        try socket.tell(
            "cannot set the WireGuard keys of interface `\(link)`", family, WireGuardMessage.set(link, encryption))
    }

    func set(_ link: String, _ changes: [WireGuardDevice.Change]) throws(NetworkError) {
        for message in WireGuardMessage.set(link, changes) {
            try socket.tell("cannot set the WireGuard peers of interface `\(link)`", family, message)
        }
    }
}
