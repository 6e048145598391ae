// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Idioms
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
        let (target, parameters) = words[1].halves(at: "?")
        path = try Self.decoded(target).splitBytes(at: "/")
        if path.first == "http:" { path = Array(path.dropFirst(2)) }
        if let first = path.first, first.hasPrefix("v"), first.dropFirst().first?.isNumber == true {
            version = String(path.removeFirst().dropFirst())
        }
        for pair in (parameters ?? "").replacingBytes("+", with: " ").splitBytes(at: "&") {
            let (name, value) = pair.halves(at: "=")
            query[try Self.decoded(name), default: []].append(try Self.decoded(value ?? ""))
        }
        for line in lines.dropFirst() {
            let (name, text) = line.halves(at: ":")
            guard let text, !name.utf8.contains(where: { $0 <= 32 }) else {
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

    private static func decoded(_ text: String) throws -> String {
        guard let plain = percentDecoded(text), !plain.utf8.contains(0) else {
            throw DockerError(400, "\(Validation.shown(text)) in the URL is not percent-encoded UTF-8")
        }
        return plain
    }
}

extension String {
    /// The parts before and after the first separator, which is ASCII.
    package func halves(at separator: Unicode.Scalar) -> (String, String?) {
        guard let index = utf8.firstIndex(of: UInt8(ascii: separator)) else { return (self, nil) }
        return (
            String(utf8: utf8[..<index]), String(utf8: utf8[index...].dropFirst())
        )
    }
}
