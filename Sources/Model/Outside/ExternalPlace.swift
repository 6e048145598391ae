// SPDX-License-Identifier: Apache-2.0

/// Where an external service is. In JSON and on the command line a text: `db.example.org:5432`, `192.0.2.7:53/udp`.
public struct ExternalPlace: Hashable, Sendable, CustomStringConvertible {
    public enum Host: Hashable, Sendable {
        case address(IPAddress)
        /// Lower case, without a point at its end. The name servers of the nodes know it.
        case name(String)
    }

    public var host: Host
    /// Where it listens; nil where nobody asks for that.
    public var port: HostPort?

    public init(_ host: Host, port: HostPort? = nil) {
        self.host = host
        self.port = port
    }

    /// - Throws: `invalidSpec` with what cannot be reached from containers.
    public init(_ text: String) throws(Problem) {
        guard !text.contains("://") else {
            throw Problem(
                .invalidSpec, "\(Validation.shown(text)) is a URL",
                hint: "specify only the host and port, such as api.example.org:443")
        }
        let parts = PortText(text)
        host = try Self.host(parts.place, in: text)
        guard let written = parts.port else { return }
        guard let port = HostPort(written: written) else {
            throw Problem(
                .invalidSpec, "invalid port \(Validation.shown(written)) in \(Validation.shown(text))",
                hint: Self.example)
        }
        self.port = port
    }

    private static let example = "use a form such as db.example.org:5432, 192.0.2.7:53/udp or [2001:db8::7]:443"

    private static func host(_ text: String, in whole: String) throws(Problem) -> Host {
        if let address = IPAddress(text) {
            guard !address.isLoopback, !address.isUnspecified else {
                throw Problem(
                    .invalidSpec, "\(address) would refer to the calling container itself",
                    hint: "specify an address that other machines can reach")
            }
            return .address(address)
        }
        var name = text.lowercased()
        if name.hasSuffix(".") { name.removeLast() }
        if let fault = Self.fault(inName: name) {
            throw Problem(
                .invalidSpec, "host \(Validation.shown(text)) of \(Validation.shown(whole)) \(fault)", hint: example)
        }
        guard name != "localhost", name != NameTable.zone, !name.hasSuffix("." + NameTable.zone) else {
            throw Problem(
                .invalidSpec, "\(Validation.shown(name)) is a name inside the cluster",
                hint: "use the app's own name, or add another name with --network-alias")
        }
        return .name(name)
    }

    private static func fault(inName name: String) -> String? {
        if name.hasPrefix("*") { return "must not be a wildcard" }
        let last = name.split(separator: ".").last ?? ""
        if name.contains(":") || last.allSatisfy(\.isNumber) { return "is not a valid IP address" }
        return WebAddress.fault(inDomain: name)
    }

    public var description: String {
        switch host {
        case .address(let address): port.map { address.host + $0.suffix } ?? address.description
        case .name(let name): name + (port?.suffix ?? "")
        }
    }
}

extension ExternalPlace: Codable {
    public init(from decoder: any Decoder) throws {
        self = try ExternalPlace(try decoder.singleValueContainer().decode(String.self))
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }
}
