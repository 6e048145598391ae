// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Glibc
internal import HopsModel

/// The keys of a listener. Without keys, it serves only the programs of this machine.
public struct APIKeys: Sendable {
    private let read: [[UInt8]]
    private let write: [[UInt8]]

    public init(read: [String] = [], write: [String] = []) {
        (self.read, self.write) = (read.map { Array($0.utf8) }, write.map { Array($0.utf8) })
    }

    public var isEmpty: Bool { read.isEmpty && write.isEmpty }

    /// The permissions of a request's sender.
    func access(of request: RequestHead) throws -> OperationInfo.Access {
        guard !isEmpty else {
            try Self.requireSameSite(request)
            return .write
        }
        let words = request.headers["authorization"]?.utf8.split(separator: 32) ?? []
        guard words.count == 2, ["bearer", "apikey"].contains(String(decoding: words[0], as: UTF8.self).lowercased())
        else {
            throw HopsError(
                .unauthenticated, "the server needs an API key",
                hint: "use --api-key or HOPS_API_KEY; over HTTP, send `Authorization: Bearer KEY`")
        }
        let given = Array(words[1])
        if write.contains(where: { Self.isEqual($0, given) }) { return .write }
        if read.contains(where: { Self.isEqual($0, given) }) { return .read }
        throw HopsError(.unauthenticated, "the API key is not valid", hint: "check --api-key or HOPS_API_KEY")
    }

    /// A web page can make a browser send requests to the loopback address, also under the page's own DNS name.
    private static func requireSameSite(_ request: RequestHead) throws {
        let host = request.headers["host"]?.lowercased() ?? "localhost"
        guard ListenAddress.isLoopback(ListenAddress.split(host).host) else {
            throw HopsError(
                .denied, "a server without API keys does not accept the host name `\(host.prefix(100))`",
                hint: "use 127.0.0.1 or localhost, or start the server with --write-key-file")
        }
        guard request.headers["origin"].map({ $0.lowercased() == "http://" + host }) ?? true,
            request.headers["sec-fetch-site"].map({ $0 == "same-origin" || $0 == "none" }) ?? true
        else { throw HopsError(.denied, "a server without API keys does not accept requests from other web sites") }
    }

    /// The time does not depend on where the keys differ.
    private static func isEqual(_ key: [UInt8], _ given: [UInt8]) -> Bool {
        var (difference, index) = (key.count ^ given.count, 0)
        while index < given.count {
            difference |= Int(key[index % key.count] ^ given[index])
            index += 1
        }
        return difference == 0
    }
}

/// An IP address and a port.
public struct ListenAddress: Sendable {
    public var host: String
    public var port: Int

    /// Parses `ADDRESS:PORT`, `PORT` (loopback) or `:PORT` (all addresses).
    public init(parsing text: String) throws {
        let parts = Int(text) == nil ? Self.split(text) : ("localhost", text)
        host = parts.0 == "localhost" ? "127.0.0.1" : parts.0.isEmpty ? "0.0.0.0" : parts.0
        var bytes = [UInt8](repeating: 0, count: 16)
        guard let port = parts.1.flatMap({ UInt16($0) }),
            inet_pton(AF_INET, host, &bytes) == 1 || inet_pton(AF_INET6, host, &bytes) == 1
        else {
            throw HopsError(.invalid, "invalid address `\(text)`", hint: "write it as 127.0.0.1:8080 or [::1]:8080")
        }
        self.port = Int(port)
    }

    public var isLoopback: Bool { Self.isLoopback(host) }
    public var url: String { "http://\(host.containsBytes(":") ? "[\(host)]" : host):\(port)" }

    fileprivate static func isLoopback(_ host: String) -> Bool {
        var address = in_addr()
        return host == "localhost" || host == "::1"
            || (inet_pton(AF_INET, host, &address) == 1 && UInt32(bigEndian: address.s_addr) >> 24 == 127)
    }

    fileprivate static func split(_ text: String) -> (host: String, port: String?) {
        let colon = text.utf8.last == 93 ? nil : text.utf8.lastIndex(of: 58)
        var host = text[..<(colon ?? text.endIndex)]
        if host.first == "[", host.last == "]" { host = host.dropFirst().dropLast() }
        return (String(host), colon.map { String(text[$0...].dropFirst()) })
    }
}
