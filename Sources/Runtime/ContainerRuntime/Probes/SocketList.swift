// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Model

/// The kernel's list of a container's sockets (linux/sock_diag.h and inet_diag.h).
///
/// `/proc/PID/net/tcp` tells the same, but walks the connections of the whole machine for it, for each container anew: with fifty
/// that start, half of the machine's time.
final class SocketList: Sendable {
    /// Connections of TCP, and what UDP sockets have instead, by the kernel's numbers.
    enum State: UInt32 {
        case established = 1
        /// The client has been answered, and not said yet that it heard it.
        case opening = 3
        case finWait1 = 4
        /// A UDP socket without a peer.
        case unconnected = 7
        case closeWait = 8
        case lastAck = 9
        case listening = 10
    }

    private let file: Int32

    /// - Parameter pid: of a process in the network namespace.
    /// - Throws: where there is no such process, or the kernel does not tell.
    init(pid: Int32) async throws(RuntimeError) {
        file = try await NetworkThread.run(inNetworkOf: pid) { () throws(RuntimeError) in
            let file = socket(AF_NETLINK, Int32(SOCK_RAW.rawValue) | O_CLOEXEC, 4)  // NETLINK_SOCK_DIAG
            guard file >= 0 else { throw TaskFiles.failure("list", "sockets") }
            return file
        }
        var limit = timeval(tv_sec: 1, tv_usec: 0)
        setsockopt(file, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
    }

    deinit { close(file) }

    /// Hands over an `inet_diag_msg` with its attributes for each socket, of IPv4 and IPv6. Not for two callers at a time.
    ///
    /// - Parameter withFigures: an attribute with the connection's `tcp_info`.
    /// - Returns: whether the kernel told all of them. One built without the lists of a transport does not.
    func each(
        _ transport: PortProtocol, in states: [State], withFigures: Bool = false,
        _ take: (UnsafeRawBufferPointer) -> Void
    ) -> Bool {
        var isWhole = true
        for family in [AF_INET, AF_INET6] {
            var request = [UInt8](repeating: 0, count: 72)
            request.withUnsafeMutableBytes { bytes in
                bytes.storeBytes(of: 72, as: UInt32.self)
                bytes.storeBytes(of: 20, toByteOffset: 4, as: UInt16.self)  // SOCK_DIAG_BY_FAMILY
                bytes.storeBytes(of: 0x301, toByteOffset: 6, as: UInt16.self)  // NLM_F_REQUEST | NLM_F_DUMP
                bytes[16] = UInt8(family)
                bytes[17] = UInt8(transport == .tcp ? IPPROTO_TCP : IPPROTO_UDP)
                bytes[18] = withFigures ? 1 << 1 : 0  // INET_DIAG_INFO
                bytes.storeBytes(of: states.reduce(0) { $0 | 1 << $1.rawValue }, toByteOffset: 20, as: UInt32.self)
            }
            guard send(file, request, request.count, 0) == request.count, readAnswer(take) else {
                isWhole = false
                continue
            }
        }
        return isWhole
    }

    /// The content of an attribute that follows an `inet_diag_msg`.
    static func attribute(_ type: UInt16, of message: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        var start: Int = 72
        while start + 4 <= message.count {
            let length: Int = Int(message.loadUnaligned(fromByteOffset: start, as: UInt16.self))
            guard length >= 4, start + length <= message.count else { return nil }
            if message.loadUnaligned(fromByteOffset: start + 2, as: UInt16.self) == type {
                return UnsafeRawBufferPointer(rebasing: message[(start + 4)..<(start + length)])
            }
            start += (length + 3) & ~3
        }
        return nil
    }

    private func readAnswer(_ take: (UnsafeRawBufferPointer) -> Void) -> Bool {
        var buffer = [UInt8](repeating: 0, count: 32 << 10)
        while true {
            let count = recv(file, &buffer, buffer.count, 0)
            guard count > 0 else { return false }
            let isWhole = buffer.withUnsafeBytes { Self.read(UnsafeRawBufferPointer(rebasing: $0[..<count]), take) }
            if let isWhole { return isWhole }
        }
    }

    /// - Returns: at the end of the list, whether it is whole; nil when more follows.
    static func read(_ bytes: UnsafeRawBufferPointer, _ take: (UnsafeRawBufferPointer) -> Void) -> Bool? {
        var start = 0
        while start + 16 <= bytes.count {
            let length = Int(bytes.loadUnaligned(fromByteOffset: start, as: UInt32.self))
            let type = bytes.loadUnaligned(fromByteOffset: start + 4, as: UInt16.self)
            guard length >= 16, start + length <= bytes.count else { return false }
            // NLMSG_DONE, with an error where the kernel has no list of that transport: that is a module of its own.
            if type == 3 { return length < 20 || bytes.loadUnaligned(fromByteOffset: start + 16, as: Int32.self) >= 0 }
            guard type == 20 else { return false }  // NLMSG_ERROR
            take(UnsafeRawBufferPointer(rebasing: bytes[(start + 16)..<(start + length)]))
            start += (length + 3) & ~3
        }
        return nil
    }
}
