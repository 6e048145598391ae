// SPDX-License-Identifier: Apache-2.0

/// Who may call an app, or one service of it. Several policies for the same add up.
public struct NetworkPolicySpec: Hashable, Codable, Sendable {
    /// An exception only lifts the default isolation of projects and namespaces. It denies no caller.
    public enum Exception: String, Codable, Sendable, CaseIterable {
        case user
        /// Keeps open what was open before feature level 9.
        case upgrade
    }

    public static let callersMax = 100

    public var to: PolicyTarget
    /// 1...100, each once, sorted by their text.
    public var from: [PolicyCaller]
    /// Nil for a policy, which denies all other callers. Needs feature level 9.
    public var exception: Exception?

    public init(to: PolicyTarget, from: [PolicyCaller], exception: Exception? = nil) {
        self.to = to
        self.exception = exception
        self.from = Set(from).sorted { $0.description < $1.description }
    }

    /// - Parameters:
    ///   - target: `shop`, `shop/db`, `shop/db:5432`, `shop/dns:53/udp`.
    ///   - callers: `web`, `web/api`, `namespace:ops`, `10.0.0.0/8`.
    /// - Throws: `invalidSpec` or `invalidName` with the text that cannot be read.
    public init(to target: String, from callers: [String], isException: Bool = false) throws(Problem) {
        guard (1...Self.callersMax).contains(callers.count) else {
            throw Problem(
                .invalidSpec, "a network policy needs 1 to \(Self.callersMax) callers, not \(callers.count)",
                hint: "list them with --from; to deny all callers, use `network policy default deny`"
            ).at("from")
        }
        var known: [PolicyCaller] = []
        for caller in callers { known.append(try Problem.at("from", PolicyCaller(caller))) }
        if isException, let range = known.first(where: \.isOutside) {
            throw Problem(
                .invalidSpec, "an exception cannot name the address range \(range)",
                hint: "published ports accept all clients already; to limit them, create a policy without --exception"
            ).at("from")
        }
        let isWhole: Bool = isException && target == PolicyTarget.wholeNamespace.app
        self.init(
            to: isWhole ? .wholeNamespace : try Problem.at("to", PolicyTarget(target)), from: known,
            exception: isException ? .user : nil)
    }
}

/// What a policy guards. In JSON and on the command line a text: `shop/db:5432/udp`.
public struct PolicyTarget: Hashable, Sendable, CustomStringConvertible {
    /// Only for exceptions: every service that is in no Compose project and on no network.
    public static let wholeNamespace: PolicyTarget = PolicyTarget(app: "*")

    /// Of the policy's namespace.
    public var app: String
    /// Nil for all of the app.
    public var service: String?
    /// Of the container, the only one that callers of this policy reach; nil for all.
    public var port: HostPort?

    public init(app: String, service: String? = nil, port: HostPort? = nil) {
        self.app = app
        self.service = service
        self.port = port
    }

    public init(_ text: String) throws(Problem) {
        let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        (app, service) = try PolicyCaller.names(parts.first ?? "")
        port = try parts.count == 2 ? Self.port(parts[1], in: text) : nil
    }

    /// - Parameters:
    ///   - text: `5432`, `53/udp`.
    ///   - whole: what it stands in, for the refusal.
    static func port(_ text: String, in whole: String) throws(Problem) -> HostPort {
        guard let port = HostPort(written: text) else {
            throw Problem(
                .invalidSpec, "invalid port \(Validation.shown(text)) in \(Validation.shown(whole))",
                hint: "specify the container port, as in shop/db:5432 or shop/dns:53/udp")
        }
        return port
    }

    public var description: String { (service.map { "\(app)/\($0)" } ?? app) + (port?.suffix ?? "") }
}

/// Who is let in by a policy. In JSON and on the command line a text.
public enum PolicyCaller: Hashable, Sendable, CustomStringConvertible {
    /// Of the policy's namespace; without a service all of the app.
    case app(String, service: String?)
    /// Every app of it; `*` means every namespace.
    case namespace(String)
    /// Clients outside of the cluster, through published ports.
    case clients(IPSubnet)

    static let namespacePrefix = "namespace:"
    /// Every app of the cluster.
    public static let allNamespaces = Self.namespace("*")

    public init(_ text: String) throws(Problem) {
        if text == Self.allNamespaces.description {
            self = .allNamespaces
        } else if text.hasPrefix(Self.namespacePrefix) {
            let name = String(text.dropFirst(Self.namespacePrefix.count))
            try Validation.name(name, kind: "namespace")
            self = .namespace(name)
        } else if let range = IPSubnet(text) {
            self = .clients(range)
        } else {
            if let problem = Self.rangeFault(text) { throw problem }
            let (app, service) = try Self.names(text)
            self = .app(app, service: service)
        }
    }

    public var isOutside: Bool { if case .clients = self { true } else { false } }

    /// For what was meant to be a range of addresses: names have no points or colons.
    private static func rangeFault(_ text: String) -> Problem? {
        let hint = "use a range such as 10.0.0.0/8 or 2001:db8::/32, or a single address such as 192.0.2.7"
        let isIPv6 =
            text.filter { $0 == ":" }.count > 1 && text.allSatisfy { $0.isHexDigit || ":./".contains($0) }
        guard isIPv6 || text.contains(".") && text.allSatisfy({ $0.isNumber || "./".contains($0) }) else { return nil }
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        let why =
            if parts.count == 2, IPAddress(parts[0]) != nil {
                "the prefix length must be between 0 and \(isIPv6 ? 128 : 32)"
            } else if isIPv6 {
                "an IPv6 address has eight groups of hexadecimal digits, and `::` can replace groups of zeros"
            } else {
                "an IPv4 address has four numbers from 0 to 255"
            }
        return Problem(.invalidSpec, "invalid address range \(Validation.shown(text)): \(why)", hint: hint)
    }

    /// - Parameter text: `APP` or `APP/SERVICE`.
    static func names(_ text: String) throws(Problem) -> (app: String, service: String?) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard parts.count <= 2 else {
            throw Problem(
                .invalidSpec, "\(Validation.shown(text)) is not a valid app or service name",
                hint: "use a form such as shop, shop/db, namespace:ops or 10.0.0.0/8")
        }
        try Validation.name(parts[0], kind: "app")
        if parts.count == 2 { try Validation.name(parts[1], kind: "service") }
        return (parts[0], parts.count == 2 ? parts[1] : nil)
    }

    public var description: String {
        switch self {
        case .app(let app, let service): service.map { "\(app)/\($0)" } ?? app
        case .namespace(let name): Self.namespacePrefix + name
        case .clients(let range): range.isOneAddress ? "\(range.network)" : "\(range)"
        }
    }
}

// MARK: - As texts

extension PolicyTarget: Codable {
    public init(from decoder: any Decoder) throws {
        let text: String = try decoder.singleValueContainer().decode(String.self)
        self = text == Self.wholeNamespace.app ? .wholeNamespace : try PolicyTarget(text)
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }
}

extension PolicyCaller: Codable {
    public init(from decoder: any Decoder) throws {
        self = try PolicyCaller(try decoder.singleValueContainer().decode(String.self))
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }
}
