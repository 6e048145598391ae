// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Model
internal import Programs

/// Hears which clients in a network namespace send frames of WebSockets (RFC 6455, 5.2). Between two messages nothing else tells such
/// a connection from one that is merely kept.
///
/// The kernel hands over a packet's headers and four bytes more, where a frame has its length. TLS hides them.
final class WebSocketFrames: Sendable {
    /// The ends of a connection, in as much as tells it from the others of one container.
    struct Client: Hashable, Sendable {
        /// Its last four bytes, as they stand in a packet.
        var address: UInt32
        var port: UInt16
        var serverPort: UInt16
    }

    private static let packetsOfLookMax = 4096

    private let file: Int32

    /// - Parameter pid: of a process in the network namespace.
    /// - Throws: `networkFailed` where the kernel gives no socket for packets; another where there is no such process.
    init(pid: Int32) async throws(RuntimeError) {
        file = try await NetworkThread.run(inNetworkOf: pid) { () throws(RuntimeError) in
            let everyProtocol = Int32(UInt16(3).bigEndian)  // ETH_P_ALL
            let file = socket(AF_PACKET, Int32(SOCK_DGRAM.rawValue) | O_CLOEXEC | O_NONBLOCK, everyProtocol)
            guard file >= 0 else {
                let text: String = String(cString: strerror(errno))
                throw RuntimeError(.networkFailed, "cannot open a packet socket: \(text)")
            }
            Self.filter.withUnsafeBytes { (steps: UnsafeRawBufferPointer) in
                // A sock_fprog, for SO_ATTACH_FILTER.
                let program: [UInt] = [UInt(Self.filter.count), UInt(bitPattern: steps.baseAddress)]
                _ = setsockopt(file, SOL_SOCKET, 26, program, socklen_t(2 * MemoryLayout<UInt>.size))
            }
            return file
        }
    }

    deinit {
        // The kernel takes some hundredths of a second for it.
        let file = file
        if PlainThread.start({ close(file) }) != 0 { close(file) }
    }

    /// Those that have sent a frame since this was last asked.
    func heard() -> Set<Client> {
        var found: Set<Client> = []
        var packet = [UInt8](repeating: 0, count: 128)
        for _ in 0..<Self.packetsOfLookMax {
            let count = recv(file, &packet, packet.count, 0)
            guard count > 0 else { break }
            let sender = packet.withUnsafeBytes { Self.sender(UnsafeRawBufferPointer(rebasing: $0[..<count])) }
            if let sender { found.insert(sender) }
        }
        return found
    }

    /// - Parameter packet: from its IP header on; it may be cut.
    /// - Returns: nil unless it carries one whole frame of a client.
    static func sender(_ packet: UnsafeRawBufferPointer) -> Client? {
        func number(_ offset: Int) -> UInt16 { UInt16(packet[offset]) << 8 | UInt16(packet[offset + 1]) }
        guard packet.count >= 40 else { return nil }
        let isIPv6: Bool = packet[0] >> 4 == 6
        let tcp: Int = isIPv6 ? 40 : Int(packet[0] & 0xf) * 4
        guard packet[isIPv6 ? 6 : 9] == IPPROTO_TCP, tcp + 20 <= packet.count else { return nil }
        let frame: Int = tcp + Int(packet[tcp + 12] >> 4) * 4
        guard frame + 4 <= packet.count else { return nil }
        // A kind that is defined, and the mask that only clients set.
        let kinds: [UInt8] = [0, 1, 2, 8, 9, 10]
        guard kinds.contains(packet[frame] & 0x3f), packet[frame + 1] & 0x80 != 0 else { return nil }
        let short = Int(packet[frame + 1] & 0x7f)
        let said: Int = short < 126 ? 6 + short : 8 + Int(number(frame + 2))
        let total: Int = isIPv6 ? 40 + Int(number(4)) : Int(number(2))
        guard frame + said == total else { return nil }
        return Client(
            address: packet.loadUnaligned(fromByteOffset: isIPv6 ? 20 : 12, as: UInt32.self), port: number(tcp),
            serverPort: number(tcp + 2))
    }

    /// Lets pass the beginning of TCP packets whose second byte has its top bit set, which text has not: requests do not crowd
    /// frames out. Classic BPF, linux/filter.h.
    private static let filter: [UInt64] = {
        func step(_ code: UInt64, _ value: UInt64 = 0, yes: UInt64 = 0, no: UInt64 = 0) -> UInt64 {
            (code | yes << 16) | (no << 24 | value << 32)
        }
        return [
            // X = where TCP begins, A = the protocol: of IPv4, then of IPv6.
            step(0x30, 0), step(0x45, 0x20, yes: 3), step(0xb1, 0), step(0x30, 9), step(0x05, 2),
            step(0x01, 40), step(0x30, 6),
            step(0x15, 6, no: 10),
            // X = where its data begin.
            step(0x50, 12), step(0x54, 0xf0), step(0x74, 2), step(0x0c), step(0x07),
            step(0x50, 1), step(0x45, 0x80, no: 3),
            // X + 4 bytes, or none.
            step(0x87), step(0x04, 4), step(0x16), step(0x06, 0),
        ]
    }()
}
