// SPDX-License-Identifier: Apache-2.0

/// Where models come from: a hub that speaks the API of Hugging Face.
public struct HubAddress: Hashable, Sendable, CustomStringConvertible {
    public static let standard = "https://huggingface.co"
    private static let bytesMax = 512

    /// Without a slash at its end.
    public let description: String
    /// With the port, where there is one.
    public let host: String
    public let isSecure: Bool

    /// - Throws: `badRequest`.
    public init(_ text: String) throws(Problem) {
        var rest = text[...]
        while rest.hasSuffix("/") { rest = rest.dropLast() }
        let address = String(rest)
        let scheme = address.prefix(8).lowercased()
        host = RegistryName.host(of: address).lowercased()
        isSecure = scheme == "https://"
        description = address
        let isPlain = address.utf8.allSatisfy { $0 > 32 && $0 < 127 && !"?#@\\\"".utf8.contains($0) }
        guard isSecure || scheme.hasPrefix("http://"), isPlain, address.utf8.count <= Self.bytesMax,
            RegistryName.isValid(host)
        else {
            throw Problem(
                .badRequest, "invalid hub URL \(Validation.shown(text))",
                hint: "use a URL without a user or a query, such as \(Self.standard)")
        }
    }

    /// Whoever listens on the way would have it.
    public var takesToken: Bool { isSecure || RegistryName.isLoopback(host) }

    /// Whether a URL leads to the hub itself: nobody else is shown the token.
    public func isOrigin(of url: String) -> Bool {
        url.lowercased().hasPrefix("https://") == isSecure && RegistryName.host(of: url).lowercased() == host
    }

    /// Where a redirect leads.
    /// - Returns: nil for what is no address, or leaves a secure connection for one that is not.
    public static func next(_ location: String, from url: String) -> String? {
        let isSecure = url.lowercased().hasPrefix("https://")
        let origin = (isSecure ? "https://" : "http://") + RegistryName.host(of: url)
        let start = location.prefix(8).lowercased()
        if start == "https://" { return location }
        if start.hasPrefix("http://") { return isSecure ? nil : location }
        if location.hasPrefix("//") { return (isSecure ? "https:" : "http:") + location }
        if location.hasPrefix("/") { return origin + location }
        let scheme = location.prefix { $0 != "/" && $0 != "?" && $0 != "#" }
        guard !location.isEmpty, !scheme.contains(":") else { return nil }
        let path = url.dropFirst(origin.count).prefix { $0 != "?" && $0 != "#" }
        let above = path.lastIndex(of: "/").map { path[...$0] } ?? "/"
        return origin + above + location
    }
}
