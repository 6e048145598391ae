// SPDX-License-Identifier: Apache-2.0

/// The DNS domain below which the cluster's apps get their names.
public struct ClusterDomain: Hashable, Codable, Sendable {
    /// Leaves room for a label of 63 characters in front.
    private static let bytesMax: Int = 180

    public var name: String
    /// The web proxy serves the web UI and the API at `uiHost`.
    public var servesUI: Bool = false
    /// The nodes answer DNS queries for the domain.
    public var servesDNS: Bool = false

    public init(name: String) { self.name = name }

    /// No new route can have this name, also while the web UI is not served there.
    public var uiHost: String { "hivemind.\(name)" }

    /// - Returns: the domain in lower case, without a final dot.
    /// - Throws: `invalidName`.
    public static func validated(_ text: String) throws(Problem) -> String {
        var name: String = text.lowercased()
        if name.hasSuffix(".") { name.removeLast() }
        guard let fault = fault(in: name) else { return name }
        throw Problem(
            .invalidName, "domain \(Validation.shown(text)) \(fault)",
            hint: "use a name whose DNS records you control, such as apps.example.com")
    }

    private static func fault(in name: String) -> String? {
        if name.contains("/") { return "must be a name, not a URL" }
        if name.hasPrefix("*") { return "must not start with `*`: it includes all names below it" }
        if let fault = WebAddress.fault(inDomain: name) { return fault }
        if name.contains("_") { return "contains `_`, which certificates do not allow" }
        if name.utf8.count > bytesMax { return "has more than \(bytesMax) characters" }
        if name.split(separator: ".").last?.allSatisfy(\.isNumber) == true { return "must be a name, not an address" }
        return name.contains(".") || name == "localhost" ? nil : "has only one label"
    }
}

extension WebAddress {
    /// Whether the domain is one label that the cluster domain can complete. `localhost` always means the client's machine.
    public var isShort: Bool { !domain.contains(".") && domain != "localhost" }
}
