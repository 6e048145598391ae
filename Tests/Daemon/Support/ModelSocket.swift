// SPDX-License-Identifier: Apache-2.0
import Foundation
import Glibc
import Synchronization

/// The server of a model on loopback, written out by hand: one request after the other, each on a connection of its own.
final class ModelSocket: Sendable {
    /// Sends bytes; false once nobody takes them.
    typealias Write = (String) -> Bool

    let port: UInt16
    private let listener: Int32
    private let asked = Mutex<[String]>([])
    /// With their heads.
    var requests: [String] { asked.withLock { $0 } }

    init(_ answer: @escaping @Sendable (Write) -> Void) throws {
        listener = socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        var size = socklen_t(MemoryLayout<sockaddr_in>.size)
        let listener = listener
        let status = withUnsafeMutablePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(listener, $0, size) == 0 && listen(listener, 8) == 0 && getsockname(listener, $0, &size) == 0
            }
        }
        port = UInt16(bigEndian: address.sin_port)
        guard status else { throw RawConnection.Failure(text: "listen: \(errno)") }
        Thread.detachNewThread { [self] in
            // Closed by anybody else, its number might be another socket's by the next `accept`.
            defer { close(listener) }
            while true {
                let file = accept(listener, nil, nil)
                guard file >= 0 else { return }
                let request = Self.read(file)
                asked.withLock { $0.append(request) }
                answer { text in
                    let bytes = Array(text.utf8)
                    return send(file, bytes, bytes.count, Int32(MSG_NOSIGNAL)) == bytes.count
                }
                close(file)
            }
        }
    }

    /// Ends its thread.
    func stop() { shutdown(listener, Int32(SHUT_RDWR)) }

    private static func read(_ file: Int32) -> String {
        var timeout = timeval(tv_sec: 20, tv_usec: 0)
        setsockopt(file, SOL_SOCKET, SO_RCVTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 1 << 16)
        while true {
            let text = String(decoding: bytes, as: UTF8.self)
            if let head = text.firstRange(of: "\r\n\r\n") {
                let length = text.firstMatch(of: /(?i)content-length: *(\d+)/).flatMap { Int($0.1) } ?? 0
                if text[head.upperBound...].utf8.count >= length { return text }
            }
            let count = recv(file, &chunk, chunk.count, 0)
            guard count > 0 else { return text }
            bytes += chunk.prefix(count)
        }
    }
}
