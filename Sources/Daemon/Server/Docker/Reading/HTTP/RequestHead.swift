// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model

/// The request line and the headers.
struct RequestHead: Sendable {
    static let bytesMax: Int = 64 << 10

    let method: String
    /// Decoded, without the version.
    private(set) var path: [String]
    /// `1.44`; nil for a path without a version.
    private(set) var version: String?
    private(set) var query: [String: [String]] = [:]
    /// By lower-case name.
    private(set) var headers: [String: String] = [:]
    let isHTTP10: Bool
    /// Nil for a chunked body.
    private(set) var bodyBytes: Int64? = 0

    var keepsAlive: Bool { !isHTTP10 && headers["connection"]?.lowercased() != "close" }

    init(lines: [String]) throws {
        let words: [String] = (lines.first ?? "").splitBytes(at: " ")
        guard words.count == 3, ["HTTP/1.0", "HTTP/1.1"].contains(words[2]) else {
            throw DockerError(400, "malformed HTTP request line")
        }
        method = words[0]
        isHTTP10 = words[2] == "HTTP/1.0"
        let target: (String, String) = Self.halves(words[1], at: "?")
        path = try Self.decoded(target.0).splitBytes(at: "/")
        if path.first == "http:" { path = Array(path.dropFirst(2)) }
        if let first = path.first, first.hasPrefix("v"), first.dropFirst().first?.isNumber == true {
            version = String(path.removeFirst().dropFirst())
        }
        for pair in target.1.replacingBytes("+", with: " ").splitBytes(at: "&") {
            let (name, value): (String, String) = Self.halves(String(pair), at: "=")
            query[try Self.decoded(name), default: []].append(try Self.decoded(value))
        }
        for line in lines.dropFirst() {
            let (name, text): (String, String) = Self.halves(line, at: ":")
            guard name != line, !name.utf8.contains(where: { $0 <= 32 }) else {
                throw DockerError(400, "malformed HTTP header")
            }
            var value: Substring = text.drop(while: \.isWhitespace)
            while value.last?.isWhitespace == true { value.removeLast() }
            let key: String = name.lowercased()
            headers[key] = headers[key].map { "\($0), \(value)" } ?? String(value)
        }
        if let encoding = headers["transfer-encoding"] {
            guard encoding.lowercased() == "chunked", headers["content-length"] == nil else {
                throw DockerError(400, "Transfer-Encoding must be `chunked`, and excludes Content-Length")
            }
            bodyBytes = nil
        } else if let text = headers["content-length"] {
            guard let count = Int64(text), count >= 0 else { throw DockerError(400, "invalid Content-Length") }
            bodyBytes = count
        }
    }

    private static func halves(_ text: String, at sign: Unicode.Scalar) -> (String, String) {
        let first: Substring.UTF8View = text.utf8.prefix { $0 != UInt8(ascii: sign) }
        let rest: Substring.UTF8View = text.utf8[first.endIndex...].dropFirst()
        return (String(decoding: first, as: UTF8.self), String(decoding: rest, as: UTF8.self))
    }

    private static func decoded(_ text: String) throws -> String {
        guard let plain = percentDecoded(text), !plain.utf8.contains(0) else {
            throw DockerError(400, "\(Validation.shown(text)) in the URL is not percent-encoded UTF-8")
        }
        return plain
    }
}
