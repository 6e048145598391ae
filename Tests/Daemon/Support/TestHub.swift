// SPDX-License-Identifier: Apache-2.0
import Foundation
import Glibc
import Synchronization
import TestSupport

/// A small server on loopback that answers as a test says, one request a connection.
final class TestHub: Sendable {
    struct Request: Sendable {
        var path: String
        /// Names in lower case.
        var headers: [String: String]

        /// Where the bytes begin that are asked for.
        var offset: Int? { range.first }
        /// The last of them, where that is said.
        var last: Int? { range.count > 1 ? range[1] : nil }
        private var range: [Int] {
            (headers["range"] ?? "").dropFirst("bytes=".count).split(separator: "-").compactMap { Int($0) }
        }
    }

    struct Reply: Sendable {
        var status = 200
        var headers: [String: String] = [:]
        var body: [UInt8] = []
        /// The connection ends after so many bytes of it.
        var breaksAfter: Int?
        /// Its length is not said beforehand.
        var isChunked = false

        /// All of a file, or what was asked for of it.
        static func file(_ bytes: [UInt8], _ request: Request, breaksAfter: Int? = nil) -> Reply {
            guard let offset = request.offset else { return Reply(body: bytes, breaksAfter: breaksAfter) }
            let last = request.last ?? bytes.count - 1
            return Reply(
                status: 206, headers: ["Content-Range": "bytes \(offset)-\(last)/\(bytes.count)"],
                body: Array(bytes[offset...last]), breaksAfter: breaksAfter)
        }
    }

    let url: String
    private let listener: Int32
    private let seen = Mutex<[Request]>([])
    var requests: [Request] { seen.withLock { $0 } }

    init(_ answer: @escaping @Sendable (Request) -> Reply) throws {
        let listener = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let status = withUnsafeMutablePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(listener, $0, length) == 0 ? getsockname(listener, $0, &length) : -1
            }
        }
        guard status == 0, listen(listener, 16) == 0 else { throw TestFailure("cannot listen on loopback") }
        self.listener = listener
        url = "http://127.0.0.1:\(UInt16(bigEndian: address.sin_port))"
        Foundation.Thread.detachNewThread { [self] in
            defer { close(listener) }
            while true {
                let connection = accept(listener, nil, nil)
                guard connection >= 0 else { return }
                Foundation.Thread.detachNewThread { [self] in
                    defer { close(connection) }
                    guard let request = Self.read(connection) else { return }
                    seen.withLock { $0.append(request) }
                    Self.send(answer(request), on: connection)
                }
            }
        }
    }

    func stop() { shutdown(listener, Int32(SHUT_RDWR)) }

    private static func read(_ connection: Int32) -> Request? {
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 16_384)
        while !String(decoding: bytes, as: UTF8.self).contains("\r\n\r\n") {
            let count = recv(connection, &buffer, buffer.count, 0)
            guard count > 0 else { return nil }
            bytes += buffer[..<count]
        }
        let lines = String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline)
        let words = (lines.first ?? "").split(separator: " ")
        guard words.count == 3 else { return nil }
        var request = Request(path: String(words[1]), headers: [:])
        for line in lines.dropFirst() {
            guard let colon = line.firstIndex(of: ":") else { continue }
            request.headers[line[..<colon].lowercased()] = String(line[line.index(after: colon)...].drop { $0 == " " })
        }
        return request
    }

    private static func send(_ reply: Reply, on connection: Int32) {
        var head = "HTTP/1.1 \(reply.status) X\r\nConnection: close\r\n"
        for (name, value) in reply.headers { head += "\(name): \(value)\r\n" }
        var body: [UInt8] = reply.body
        if reply.isChunked {
            head += "Transfer-Encoding: chunked\r\n"
            body = Array("\(String(reply.body.count, radix: 16))\r\n".utf8)
            body.append(contentsOf: reply.body)
            body.append(contentsOf: "\r\n0\r\n\r\n".utf8)
        } else if reply.headers["Content-Length"] == nil {
            head += "Content-Length: \(body.count)\r\n"
        }
        let bytes = Array("\(head)\r\n".utf8) + body.prefix(reply.breaksAfter ?? body.count)
        var done = 0
        while done < bytes.count {
            let count = bytes.withUnsafeBytes { all in
                Glibc.send(connection, all.baseAddress.map { $0 + done }, all.count - done, Int32(MSG_NOSIGNAL))
            }
            guard count > 0 else { return }
            done += count
        }
        shutdown(connection, Int32(SHUT_WR))
    }
}
