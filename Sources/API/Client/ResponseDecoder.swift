// SPDX-License-Identifier: Apache-2.0

/// Decodes one HTTP/1.1 response (RFC 9112) from pieces of any size.
struct ResponseDecoder {
    struct Malformed: Error {}

    private enum State: Equatable {
        case statusLine
        case headers
        case body(left: Int)
        case bodyUntilClose
        case chunkSize
        case chunk(left: Int)
        case chunkEnd
        case trailers
        case complete
    }

    private static let lineBytesMax = 64 << 10
    private static let headersMax = 500

    /// The status and headers. It is final when `hasHead` is true.
    private(set) var head = APIReply(status: 0, body: [])
    private let isForHeadRequest: Bool
    private var state = State.statusLine
    private var line: [UInt8] = []

    init(method: String) { isForHeadRequest = method == "HEAD" }

    var hasHead: Bool { state != .statusLine && state != .headers }
    var isComplete: Bool { state == .complete }

    /// Consumes the next bytes of the connection and appends the part that is content to `body`.
    mutating func feed(_ bytes: ArraySlice<UInt8>, body: inout [UInt8]) throws(Malformed) {
        var rest = bytes
        func take(upTo limit: Int) -> Int {
            let part = rest.prefix(limit)
            body += part
            rest = rest.dropFirst(part.count)
            return limit - part.count
        }
        while !rest.isEmpty {
            switch state {
            case .complete: return
            case .bodyUntilClose: _ = take(upTo: rest.count)
            case .body(let expected):
                let left = take(upTo: expected)
                state = left == 0 ? .complete : .body(left: left)
            case .chunk(let expected):
                let left = take(upTo: expected)
                state = left == 0 ? .chunkEnd : .chunk(left: left)
            case .statusLine, .headers, .chunkSize, .chunkEnd, .trailers:
                let end = rest.firstIndex(of: UInt8(ascii: "\n"))
                line += rest[..<(end ?? rest.endIndex)]
                guard line.count <= Self.lineBytesMax else { throw Malformed() }
                guard let end else { return }
                rest = rest[(end + 1)...]
                if line.last == UInt8(ascii: "\r") { line.removeLast() }
                let text = String(utf8: line)
                line.removeAll(keepingCapacity: true)
                state = try state(after: text)
            }
        }
    }

    /// Call this when the server has closed the connection.
    /// - Throws: if the response is cut off.
    mutating func finish() throws(Malformed) {
        guard state == .complete || state == .bodyUntilClose else { throw Malformed() }
        state = .complete
    }

    private mutating func state(after line: String) throws(Malformed) -> State {
        switch state {
        case .statusLine:
            guard line.hasPrefix("HTTP/1."), let status = Int(line.dropFirst(9).prefix(3)), status >= 100 else {
                throw Malformed()
            }
            head = APIReply(status: status, body: [])
            return .headers
        case .headers:
            guard !line.isEmpty else { return try bodyState() }
            guard let colon = line.utf8.firstIndex(of: UInt8(ascii: ":")), head.headers.count < Self.headersMax else {
                throw Malformed()
            }
            head.headers[line[..<colon].lowercased()] = String(line[colon...].dropFirst().drop(while: \.isWhitespace))
            return .headers
        case .chunkSize:
            guard let size = Int(line.prefix { $0 != ";" }, radix: 16), size >= 0 else { throw Malformed() }
            return size == 0 ? .trailers : .chunk(left: size)
        case .chunkEnd:
            guard line.isEmpty else { throw Malformed() }
            return .chunkSize
        case .trailers: return line.isEmpty ? .complete : .trailers
        case .body, .bodyUntilClose, .chunk, .complete: return state
        }
    }

    private func bodyState() throws(Malformed) -> State {
        // A final response follows an interim one.
        if head.status < 200 { return .statusLine }
        if isForHeadRequest || head.status == 204 || head.status == 304 { return .complete }
        if let encoding = head.headers["transfer-encoding"] {
            guard encoding.lowercased() == "chunked" else { throw Malformed() }
            return .chunkSize
        }
        guard let text = head.headers["content-length"] else { return .bodyUntilClose }
        guard let length = Int(text), length >= 0 else { throw Malformed() }
        return length == 0 ? .complete : .body(left: length)
    }
}
