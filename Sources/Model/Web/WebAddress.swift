// SPDX-License-Identifier: Apache-2.0

/// Which requests from outside a web route is for: those of a domain, below a path, and perhaps only such with certain headers.
public struct WebAddress: Hashable, Sendable, CustomStringConvertible {
    private static let bytesMax = 1_000

    /// Lower case. `*.example.com` stands for every name right below it that has no route of its own.
    public let domain: String
    /// `/`, or without a slash at its end: the path itself and all below it.
    public let path: String
    /// Nil: the route for all requests that no other one for the same domain and path wants.
    public let match: HeaderMatch?

    public var isWildcard: Bool { domain.hasPrefix("*.") }
    /// The domain that stands for this one, too: `*.example.com` for `shop.example.com`, and for itself.
    public var wildcard: String { "*" + domain.drop { $0 != "." } }
    /// `shop.example.com/api#x-canary=always`
    public var description: String { (path == "/" ? domain : domain + path) + suffix }
    /// What `init(domain:path:)` makes the same of: the path with the headers behind it, as it is kept.
    public var storedPath: String { path + suffix }
    private var suffix: String { match.map { "#\($0)" } ?? "" }

    /// Of stored values, which were checked before.
    /// - Parameter path: that of another one's `storedPath`.
    public init(domain: String, path: String) {
        self.domain = domain
        let parts = path.split(separator: "#", maxSplits: 1, omittingEmptySubsequences: false)
        let match = parts.count == 2 ? try? HeaderMatch(String(parts[1])) : nil
        // What cannot be read stays a path that no request has.
        self.path = match == nil ? path : String(parts[0])
        self.match = match
    }

    /// Of its own description, which was checked before.
    public init(described text: String) {
        let end = text.firstIndex { $0 == "/" || $0 == "#" } ?? text.endIndex
        let rest = String(text[end...])
        self.init(domain: String(text[..<end]), path: rest.hasPrefix("/") ? rest : "/" + rest)
    }

    /// The same domain and path for requests with other headers; with nil for all others.
    public func matching(_ match: HeaderMatch?) -> WebAddress {
        WebAddress(domain: domain, path: match.map { "\(path)#\($0)" } ?? path)
    }

    /// - Parameter address: `shop.example.com/api`; also as people copy it, with `https://` before it or a slash behind. Headers stand
    ///   behind a `#`.
    /// - Throws: `invalidName` with what cannot be in it.
    public init(_ address: String) throws(Problem) {
        let halves = address.split(separator: "#", maxSplits: 1, omittingEmptySubsequences: false)
        match = halves.count == 2 ? try HeaderMatch(String(halves[1])) : nil
        let text = String(halves[0])
        let bare = ["https://", "http://"].first { text.lowercased().hasPrefix($0) }.map { text.dropFirst($0.count) }
        let parts = (bare ?? text[...]).split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        var domain = (parts.first ?? "").lowercased()
        if domain.hasSuffix(".") { domain.removeLast() }
        if let fault = Self.fault(inDomain: domain) {
            throw Problem(
                .invalidName, "domain \(Validation.shown(text)) \(fault)",
                hint: "use a form such as `shop.example.com`, `*.example.com` or `shop.example.com/api`")
        }
        let path = "/" + (parts.count == 2 ? parts[1].split(separator: "/").joined(separator: "/") : "")
        if let fault = Self.fault(inPath: path) {
            throw Problem(
                .invalidName, "path \(Validation.shown(path)) \(fault)",
                hint: "write the path as a browser sends it, such as `/api`")
        }
        self.domain = domain
        self.path = path
    }

    /// Why a text is no domain, or nil.
    static func fault(inDomain domain: String) -> String? {
        if domain.isEmpty { return "is empty" }
        // The keys of the cluster's own authority and of its account are kept under these names, among those of domains.
        if ["authority", "account"].contains(domain) { return "is reserved: use \(domain).internal" }
        if domain.contains(":") { return "must not have a port: routes use the HTTP and HTTPS ports of the nodes" }
        guard domain.utf8.allSatisfy({ $0 < 0x80 }) else {
            return "contains non-ASCII characters: use its Punycode form, `\(Punycode.domain(domain) ?? "xn--…")`"
        }
        guard domain.utf8.count <= 253 else { return "has \(domain.utf8.count) characters, more than 253" }
        let labels = domain.split(separator: ".", omittingEmptySubsequences: false)
        for (index, label) in labels.enumerated() {
            if label == "*", index == 0, labels.count > 1 { continue }
            let isName = label.utf8.allSatisfy { byte in
                (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte)
                    || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) || byte == UInt8(ascii: "-")
                    || byte == UInt8(ascii: "_")
            }
            guard isName, (1...63).contains(label.utf8.count), !label.hasPrefix("-"), !label.hasSuffix("-") else {
                return "has the invalid label \(Validation.shown(String(label)))"
            }
        }
        return nil
    }

    private static func fault(inPath path: String) -> String? {
        let allowed = Set("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/-._~!$&'()*+,;=:@%".utf8)
        if path.utf8.count > bytesMax { return "has more than \(bytesMax) characters" }
        if path.utf8.contains(where: { !allowed.contains($0) }) {
            return "contains characters that are not allowed in a path"
        }
        if path.split(separator: "/").contains(where: { $0 == "." || $0 == ".." }) {
            return "contains `.` or `..` as a segment"
        }
        return nil
    }
}

extension WebAddress: Comparable {
    public static func < (left: Self, right: Self) -> Bool {
        (left.domain, left.storedPath) < (right.domain, right.storedPath)
    }
}

extension WebAddress: Codable {
    private enum CodingKeys: String, CodingKey { case domain, path }

    public init(from decoder: any Decoder) throws {
        let values = try decoder.container(keyedBy: CodingKeys.self)
        self.init(
            domain: try values.decode(String.self, forKey: .domain), path: try values.decode(String.self, forKey: .path)
        )
    }

    public func encode(to encoder: any Encoder) throws {
        var values = encoder.container(keyedBy: CodingKeys.self)
        try values.encode(domain, forKey: .domain)
        try values.encode(storedPath, forKey: .path)
    }
}
