// SPDX-License-Identifier: Apache-2.0
internal import BaseText
public import HopsCluster
internal import HopsFiles
public import HopsModel
internal import Synchronization

/// A service that was found: where it is, how it was found, and its credentials.
public struct ServiceAddress: Sendable, CustomStringConvertible {
    public let kind: ServiceKind
    public var scheme: String
    /// The name by which the service is known. Connect to `endpoint()`.
    public var host: String
    public var port: UInt16
    /// Without slashes at its ends: a prefix for HTTP, or a database.
    public var path = ""
    public var parameters: [(name: String, value: String)] = []
    /// Further Kafka brokers or HDFS name nodes.
    public var otherHosts: [(host: String, port: UInt16)] = []
    /// Such as `--url`, `HOPS_KAFKA_URL`, `config`, `label` or `name`.
    public var foundBy: String
    public var user: String?
    public var password: String?
    public var token: String?
    /// The CA certificates to trust instead of the system's.
    public var caFile: String?
    /// The limit for one request.
    public var timeout = ServiceOptions.defaultTimeout
    /// Set if Hivemind runs the service.
    public var workload: (app: String, service: String)?
    var tunnel: ServiceTunnel?

    /// The URL without credentials and parameters.
    public var description: String {
        let hosts = ([(host, port)] + otherHosts).map { ServiceURL.address(host: $0, port: $1) }.joined(separator: ",")
        return "\(scheme)://\(hosts)" + (path.isEmpty ? "" : "/\(path)")
    }

    /// Such as "Kafka at kafka://broker:9092".
    public var subject: String { "\(kind.title) at \(self)" }
    /// Whether connections go through port-forward sessions, because this process is outside the cluster.
    public var isForwarded: Bool { tunnel != nil }

    /// A host and port that accept TCP connections. A forwarded port is open while a copy of this address exists.
    public func endpoint() throws -> (host: String, port: UInt16) {
        guard let local = try tunnel?.forward(isPrivate: false).port else { return (host, port) }
        return ("127.0.0.1", local)
    }

    /// A Unix socket that only this process can open, if the service is forwarded. Prefer it to `endpoint()`.
    public func socketPath() throws -> String? { try tunnel?.forward(isPrivate: true).socketPath }

    /// Why the port-forward session failed, if it did. The client of the protocol sees only a closed connection.
    public func forwardingFailure() -> HopsError? {
        tunnel?.takeFailure().map {
            HopsError(
                $0.code, "cannot reach \(subject): \($0.message)",
                hint: $0.code == .denied
                    ? "port forwarding needs an operator's token; or set \(kind.variables[0])" : $0.hint)
        }
    }

    /// Another host of the same service, such as a worker, with the same credentials.
    /// - Parameter forward: opens the way to it, given `localPort`. It is used only if this address is forwarded.
    public func sibling(
        host: String, port: UInt16, forward: (@Sendable (UInt16?) throws -> PortForward)? = nil
    ) -> ServiceAddress {
        var other = self
        (other.host, other.port, other.otherHosts) = (host, port, [])
        other.tunnel = isForwarded ? forward.map(ServiceTunnel.init) : nil
        return other
    }

    /// Masks this service's credentials in text that the service or its library wrote.
    public func redacted(_ text: String) -> String {
        let secrets = [password, token].compactMap(\.self).filter { $0.utf8.count >= 4 }
        return Secrets.masked(secrets.reduce(text) { $0.replacingBytes($1, with: Secrets.mask) })
    }

    public init(kind: ServiceKind, host: String, port: UInt16, foundBy: String) {
        (self.kind, self.host, self.port, self.foundBy) = (kind, host, port, foundBy)
        scheme = kind.scheme(forPort: port)
    }

    /// Parses a URL or `HOST[:PORT]`. Errors never quote the text.
    public init(kind: ServiceKind, parsing text: String, foundBy: String) throws {
        let noun = "address of \(kind.title) in \(foundBy)"
        var rest = text.trimmed.hasBytePrefix("jdbc:") ? String(text.trimmed.dropFirst(5)) : text.trimmed
        var others: [String] = []
        if kind == .kafka || kind == .hdfs {
            let start = rest.lastIndex(of: "@") ?? rest.startIndex
            let end = rest[start...].firstIndex(of: "?") ?? rest.endIndex
            if let comma = rest[start..<end].firstIndex(of: ",") {
                others = rest[comma..<end].splitBytes(at: ",").map(\.trimmed)
                rest.removeSubrange(comma..<end)
            }
        }
        let hasScheme = rest.containsBytes("://")
        let url = try ServiceURL(parsing: hasScheme ? rest : "any://" + rest, of: noun)
        // These addresses are for the service's RPC protocol. Its HTTP API is on the same host.
        func isRPC(_ url: ServiceURL) -> Bool {
            (kind == .hdfs && (url.scheme == "hdfs" || url.port == 8020)) || (kind == .spark && url.scheme == "spark")
        }
        func port(of url: ServiceURL) -> UInt16 {
            isRPC(url) ? kind.defaultPort : url.port ?? ["http": 80, "https": 443][url.scheme] ?? kind.defaultPort
        }
        guard !hasScheme || isRPC(url) || kind.schemes.contains(url.scheme) else {
            throw HopsError(
                .invalid, "invalid \(noun): its scheme is not supported",
                hint: "start it with " + kind.schemes.map { $0 + "://" }.joined(separator: " or "))
        }
        self.init(kind: kind, host: url.host, port: port(of: url), foundBy: foundBy)
        if kind.schemes.contains(url.scheme) { scheme = url.scheme }
        (user, password, parameters) = (url.user, url.password, url.parameters)
        path = url.path.splitBytes(at: "/").joined(separator: "/")
        otherHosts = try others.map {
            let other = try ServiceURL(parsing: $0.containsBytes("://") ? $0 : "any://" + $0, of: noun)
            return (other.host, port(of: other))
        }
    }

    /// Adds the credentials that the URL lacks: from variables, then from files such as `kafka-password`.
    mutating func addCredentials(from directory: String?) throws {
        func setting(_ name: String) throws -> String? {
            let variable = "\(kind.variablePrefix)_\(name.uppercased())"
            if let value = environmentValue(variable) { return value }
            let mounted = directory.map { "\($0)/\(kind.rawValue)-\(name)" }.flatMap { Files.exists($0) ? $0 : nil }
            guard let path = environmentValue(variable + "_FILE") ?? mounted else { return nil }
            var bytes = Array(try Files.text(path, bytesMax: 1 << 16).utf8)
            while bytes.last == 10 || bytes.last == 13 { bytes.removeLast() }
            return bytes.isEmpty ? nil : String(decoding: bytes, as: UTF8.self)
        }
        if password == nil {
            token = try setting("token") ?? (kind == .consul ? environmentValue("CONSUL_HTTP_TOKEN") : nil)
        }
        (user, password) = (try user ?? setting("user"), try password ?? setting("password"))
        guard token?.utf8.allSatisfy({ $0 > 32 && $0 < 127 }) ?? true else {
            throw HopsError(.invalid, "the token for \(kind.title) must consist of visible ASCII characters")
        }
        caFile = environmentValue(kind.variablePrefix + "_CA_FILE")
    }
}

/// Starts to forward on first use, so that finding a service opens no port.
final class ServiceTunnel: Sendable {
    private let open: @Sendable (_ localPort: UInt16?) throws -> PortForward
    private let forwards = Mutex<[Bool: PortForward]>([:])

    init(_ open: @escaping @Sendable (UInt16?) throws -> PortForward) { self.open = open }

    func forward(isPrivate: Bool) throws -> PortForward {
        try forwards.withLock { forwards in
            let forward = try forwards[isPrivate] ?? open(isPrivate ? nil : 0)
            forwards[isPrivate] = forward
            return forward
        }
    }

    func takeFailure() -> HopsError? { forwards.withLock { $0.values.compactMap { $0.takeFailure() }.first } }
}
