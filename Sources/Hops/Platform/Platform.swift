// SPDX-License-Identifier: Apache-2.0
internal import APIClient
public import APIModel
internal import Glibc
public import HopsCluster
internal import HopsFiles
public import HopsModel
public import HopsTerminal
internal import Model
internal import Synchronization

/// The surroundings of this process: a container or a host, the Hivemind cluster, and the data services.
public final class Platform: Sendable {
    public let settings: Settings
    /// The limit for one request.
    public let timeout: Duration
    /// Nil if there is no daemon's socket and no context. It is not known yet whether the cluster responds.
    public let cluster: Cluster?
    private let url: String?
    private let absence: HopsError?
    private let knownIdentity = Mutex<Result<IdentityView, any Error>?>(nil)
    private let knownServices = Mutex<Result<[ServiceView], any Error>?>(nil)
    private let knownExternals = Mutex<Result<[ExternalServiceView], any Error>?>(nil)

    /// Sends no request.
    /// - Parameter namespace: overrides HIVEMIND_NAMESPACE and the namespace of the store.
    public init(
        _ global: GlobalOptions, url: String? = nil, timeout: Duration = ServiceOptions.defaultTimeout,
        namespace: String? = nil
    ) throws {
        (settings, self.url, self.timeout) = (try global.settings(), url, timeout)
        var address = try ClusterAddress(host: settings.host) ?? ClusterAddress()
        address.namespace = namespace ?? address.namespace
        let chosen = try Cluster(address)
        if let socket = chosen.address.socket, !Container.hasIdentity, access(socket, W_OK) != 0 {
            absence = HopsError(
                .unreachable, "no Hivemind cluster: " + Files.error("open `\(socket)`").message,
                hint: "run this as root on a node, select a cluster with HIVEMIND_CONTEXT, or use `hops terminal`")
            cluster = nil
        } else {
            (cluster, absence) = (chosen, nil)
        }
    }

    public convenience init(_ global: GlobalOptions, _ options: ServiceOptions) throws {
        try self.init(global, url: options.url, timeout: options.duration())
    }

    /// Whether this process runs in a container of the platform.
    public var isInternal: Bool { Container.hasIdentity || Container.restEndpoint != nil }

    public func requireCluster() throws -> Cluster {
        guard let cluster else { throw absence ?? HopsError(.unreachable, "no Hivemind cluster") }
        return cluster
    }

    /// Calls an endpoint of Hivemind that takes no body, within `timeout`.
    public func call<Reply: Codable & Sendable>(
        _ endpoint: Endpoint<some Decodable & Sendable, Reply>, query: [(String, String?)] = []
    ) throws -> Reply {
        try requireCluster().call(endpoint, query: query, timeout: timeout)
    }

    /// Who Hivemind takes this process for. The answer is kept.
    public func identity() throws -> IdentityView {
        try knownIdentity.once { try call(TokenAPI.whoAmI) }
    }

    /// The namespace to work in. Hivemind's lists cover all namespaces for an admin, so filter them by this.
    public func namespace() throws -> String {
        let (chosen, own) = (cluster?.client.namespace, try identity().namespace)
        if let chosen, let own, chosen != own {
            throw HopsError(.denied, "you may not use namespace `\(chosen)`", hint: "your token is limited to `\(own)`")
        }
        return chosen ?? own ?? "default"
    }

    /// Hivemind's services in the namespace, sorted. The answer is kept.
    public func services() throws -> [ServiceView] {
        try knownServices.once {
            let namespace = try namespace()
            return try call(ServiceAPI.list).items
                .filter { $0.namespace == namespace }.sorted { ($0.app, $0.name) < ($1.app, $1.name) }
        }
    }

    /// The namespace's names for servers outside the cluster. The answer is kept.
    public func externalServices() throws -> [ExternalServiceView] {
        try knownExternals.once {
            let namespace = try namespace()
            return try call(ExternalServiceAPI.list).items
                .filter { $0.namespace == namespace }
        }
    }

    /// Looks for a service by `--url`, variable, config, label and usual name, in this order.
    /// - Parameter usingFlag: false for a second service of a verb, which `--url` does not mean.
    /// - Returns: nil if there is none. A cluster that does not respond is an error, because it may have one.
    public func find(_ kind: ServiceKind, usingFlag: Bool = true) throws -> ServiceAddress? {
        var found = try configured(kind, flag: usingFlag ? url : nil)
        if found == nil, cluster != nil { found = try inCluster(kind) }
        if found == nil, Container.resolvesUsualNames { found = resolved(kind) }
        found?.timeout = timeout
        try found?.addCredentials(from: Container.secretsDirectory)
        return found
    }

    /// Like `find`, for a verb that has no fallback.
    public func require(_ kind: ServiceKind) throws -> ServiceAddress {
        guard let address = try find(kind) else { throw Self.notFound(kind) }
        return address
    }

    public static func notFound(_ kind: ServiceKind) -> HopsError {
        HopsError(
            .unreachable, "cannot find \(kind.title)",
            hint: "give --url, set \(kind.variables[0]), or label its app \(ServiceKind.label)=\(kind.rawValue)")
    }

    /// Reports on standard error that something else answers for a service that was not found.
    /// - Parameter replacement: completes "showing ...", such as "Hivemind's images".
    public static func fallback(from kind: ServiceKind, to replacement: String) {
        Output.note("cannot find \(kind.title); showing \(replacement)")
    }

    private func configured(_ kind: ServiceKind, flag: String?) throws -> ServiceAddress? {
        let sources =
            [("--url", flag)] + kind.variables.map { ($0, environmentValue($0)) }
            + [("config", settings.config[kind.configKey])]
        for case (let name, let text?) in sources {
            return try ServiceAddress(kind: kind, parsing: text, foundBy: name)
        }
        return nil
    }
}

extension Mutex {
    /// Other threads wait for the first one's request, which has a deadline.
    fileprivate func once<Reply: Sendable>(_ request: () throws -> Reply) throws -> Reply
    where Value == Result<Reply, any Error>? {
        try withLock { known in
            let result = known ?? Result { try request() }
            known = result
            return try result.get()
        }
    }
}
