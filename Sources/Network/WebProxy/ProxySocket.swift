// SPDX-License-Identifier: Apache-2.0
internal import CNetlink
internal import Glibc

/// Where the web proxy takes commands.
struct ProxySocket: Sendable {
    let path: String

    /// Blocks, for two seconds at most between two parts of the answer.
    /// - Returns: nil when nobody answers.
    func ask(_ command: String) -> String? {
        let descriptor = Descriptor(
            raw: socket(AF_UNIX, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0))
        guard descriptor.raw >= 0 else { return nil }
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        let bytes = Array(path.utf8)
        guard bytes.count < MemoryLayout.size(ofValue: address.sun_path) else { return nil }
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: bytes) }
        var limit = timeval(tv_sec: 2, tv_usec: 0)
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
            setsockopt(descriptor.raw, SOL_SOCKET, option, &limit, socklen_t(MemoryLayout<timeval>.size))
        }
        let raw = descriptor.raw
        let status = withSocketAddress(address) { connect(raw, $0, $1) }
        let line = command + "\n"
        guard status == 0, send(descriptor.raw, line, line.utf8.count, Int32(MSG_NOSIGNAL)) == line.utf8.count
        else { return nil }
        // The master would wait for more.
        if path.hasSuffix(ProxyConfiguration.masterSocket) { shutdown(descriptor.raw, Int32(SHUT_WR)) }
        return WebProxy.readAll(descriptor.raw)
    }
}
