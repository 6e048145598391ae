// SPDX-License-Identifier: Apache-2.0
public import HopsModel
internal import Idioms

/// The head of an HTTP request.
public struct RequestHead: Sendable {
    public var method: String
    /// The decoded parts of the path: `/v1/groups` has two.
    public var segments: [String]
    public var query: [(name: String, value: String)] = []
    /// By lower-case name. Repeated fields are joined with commas.
    public var headers: [String: String]

    /// - Returns: nil if the target is not a path or is not encoded correctly.
    init?(method: String, target: String, headers: [String: String]) {
        let bytes = Array(target.utf8)
        let end = bytes.firstIndex(of: 63) ?? bytes.count
        guard bytes.first == 47 else { return nil }
        (self.method, self.headers, segments) = (method, headers, [])
        for part in bytes[1..<end].parts(between: 47) {
            guard let segment = Self.decoded(part, plus: 43) else { return nil }
            segments.append(segment)
        }
        for pair in bytes[end...].dropFirst().split(separator: 38) {
            let middle = pair.firstIndex(of: 61) ?? pair.endIndex
            guard let name = Self.decoded(pair[..<middle], plus: 32),
                let value = Self.decoded(pair[middle...].dropFirst(), plus: 32)
            else { return nil }
            query.append((name, value))
        }
    }

    public var path: String { "/" + segments.joined(separator: "/") }

    /// - Throws: if the parameter is repeated.
    public func parameter(_ name: String) throws -> String? {
        let values = query.filter { $0.name == name }
        guard values.count < 2 else { throw HopsError(.invalid, "`\(name)` is given more than once") }
        return values.first?.value
    }

    private static func decoded(_ text: ArraySlice<UInt8>, plus: UInt8) -> String? {
        var (bytes, index) = ([UInt8](), text.startIndex)
        while index < text.endIndex {
            if text[index] == 37 {
                guard index + 2 < text.endIndex, text[index + 1] >= 48,
                    let byte = UInt8(String(utf8: text[(index + 1)...(index + 2)]), radix: 16)
                else { return nil }
                bytes.append(byte)
                index += 3
            } else {
                bytes.append(text[index] == 43 ? plus : text[index])
                index += 1
            }
        }
        return String(validating: bytes, as: UTF8.self)
    }
}

public struct WebResponse: Sendable {
    /// Produces a long body. Its argument blocks while the client is behind, and throws when the client has gone.
    public typealias Stream = @Sendable (([UInt8]) throws -> Void) throws -> Void

    public var status: Int
    public var headers: [(String, String)]
    var body: [UInt8] = []
    var stream: Stream?

    public init(status: Int = 200, type: String, body: [UInt8]) {
        (self.status, headers, self.body) = (status, [("Content-Type", type)], body)
    }

    /// If the stream throws before its first bytes, the client receives that error instead.
    public init(type: String, stream: @escaping Stream) {
        (status, headers, self.stream) = (200, [("Content-Type", type)], stream)
    }

    public init(status: Int = 200, json: Value) {
        self.init(status: status, type: "application/json", body: json.jsonBytes)
    }

    public init(error: any Error, status: Int? = nil) {
        let error = HopsError(wrapping: error)
        let members = [("code", error.code.rawValue), ("message", error.message), ("hint", error.hint)]
        let json = Value.object(members.compactMap { name, text in text.map { .init(name, .text($0)) } })
        self.init(status: status ?? error.httpStatus, json: json)
        if self.status == 401 { headers.append(("WWW-Authenticate", "Bearer")) }
        if self.status == 503 { headers.append(("Retry-After", "1")) }
    }
}

/// Receives the body of one request and produces the response.
public protocol BodyReceiver {
    func receive(_ bytes: [UInt8]) throws
    func finish() throws -> WebResponse
}

/// The server's decision after it has read a request's headers.
public enum Reception {
    /// Responds without reading the body.
    case respond(WebResponse)
    /// Collects the body in memory.
    case collect(bytesMax: Int64, ([UInt8]) throws -> WebResponse)
    /// Passes the body on as it arrives. The receiver is released early if the client disconnects.
    case stream(bytesMax: Int64, any BodyReceiver)
}
