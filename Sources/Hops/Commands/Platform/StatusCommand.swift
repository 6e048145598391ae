// SPDX-License-Identifier: Apache-2.0
internal import APIModel
public import ArgumentParser
internal import Glibc
internal import HopsCluster
internal import HopsFiles
public import HopsModel
public import HopsPlatform
internal import HopsTerminal

/// The parts of the program. The executable supplies them, because only it imports all modules.
public protocol PlatformFeatures: SendableMetatype {
    static var probes: [ServiceKind: ServiceProbe] { get }
    static var root: any ParsableCommand.Type { get }
    /// All operations that `hops serve` of this version has.
    static var operations: [OperationInfo] { get }
}

public struct StatusCommand<Features: PlatformFeatures>: ParsableCommand {
    public static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "status", abstract: "[internal] Show the mode, and the health of each service that is found.",
            discussion: "It also reports nodes that are down, apps that are not healthy, and open alerts.")
    }
    @Flag(help: "Exit with code 1 if a service or an app is not healthy.") var check = false
    @Option(name: .shortAndLong, help: .init("Namespace (HIVEMIND_NAMESPACE).", valueName: "name"))
    var namespace: String?
    @Option("How long to wait for all replies (default: it ends within 3 s).", valueName: "duration")
    var timeout: String?
    @OptionGroup var global: GlobalOptions

    public init() {}

    public func run() throws {
        // The rest of the 3 s is for starting and printing.
        let limit = try timeout.map { try TimeoutOption.parse(["--timeout", $0]).duration() } ?? .milliseconds(2200)
        let survey = Survey(
            platform: try Platform(global, timeout: limit, namespace: namespace),
            deadline: .now + limit, probes: Features.probes)
        let report = survey.run()
        if global.json { try global.output.json(report) } else { try report.print(on: global.output) }
        // `exit` would unload libraries that the unfinished probes still use.
        _exit(check && !report.healthy ? 1 : 0)
    }
}

private struct Health: Encodable, Sendable {
    var service: String
    var address, foundBy: String?
    var status = "healthy"
    var latencyMilliseconds: Int?
    var detail: String?

    mutating func fail(_ error: any Error) {
        let error = HopsError(wrapping: error)
        let words: [HopsError.Code: String] = [
            .unreachable: "unreachable", .timedOut: "timeout", .unauthenticated: "unauthorized", .denied: "denied",
        ]
        (status, detail) = (words[error.code] ?? "unhealthy", Secrets.masked(error.message))
    }
}

private struct Report: Encodable {
    var internalMode: Bool
    /// Why the mode is on or off.
    var reason: String
    var identity, role, namespace: String?
    var project: String
    var healthy: Bool
    var services: [Health]
    var cluster: Overview?

    func print(on output: Output) throws {
        try output.details(
            [
                ("Internal mode", internalMode ? "active" : "inactive"),
                (internalMode ? "Detected by" : "Reason", reason),
                ("Identity", identity.map { "\($0) (\(role ?? ""))" }), ("Namespace", namespace), ("Project", project),
            ] + (cluster?.lines ?? []))
        try output.line("")
        try output.table(
            ["SERVICE", "STATUS", "LATENCY", "ADDRESS", "FOUND BY", "DETAIL"],
            services.map {
                [
                    $0.service, $0.status, $0.latencyMilliseconds.map { "\($0) ms" } ?? "-", $0.address ?? "-",
                    $0.foundBy ?? "-", $0.detail ?? "",
                ]
            })
    }
}

private struct Survey: Sendable {
    let platform: Platform
    let deadline: ContinuousClock.Instant
    let probes: [ServiceKind: ServiceProbe]

    private var remaining: Duration { max(deadline - .now, .milliseconds(1)) }

    func run() -> Report {
        var checks: [@Sendable () -> Health?] = [hivemind, store]
        for kind in ServiceKind.allCases { checks.append { check(kind) } }
        var tasks: [@Sendable () -> (row: Health?, overview: Overview?)] = [{ (nil, overview()) }]
        for check in checks { tasks.append { (check(), nil) } }
        let results = concurrently(tasks, within: remaining + .milliseconds(100)) { $0() }.compactMap { try? $0?.get() }
        var rows = results.compactMap(\.row)
        let identity = try? concurrently([0], within: .milliseconds(100)) { _ in try platform.identity() }[0]?.get()
        for index in rows.indices where rows[index].address == "hivemind://" {
            rows[index].address = "hivemind://" + (identity?.namespace ?? "")
        }
        let (isActive, reason) =
            if Container.hasIdentity, identity != nil {
                (true, "the task's identity")
            } else if Container.restEndpoint != nil {
                (true, "REST_ENDPOINT and SECRETS_DIR")
            } else if Container.hasIdentity {
                (false, "Hivemind has not confirmed the task's identity")
            } else if platform.cluster == nil {
                (false, "not in a container of the platform, and no Hivemind cluster was found")
            } else {
                (false, "not in a container of the platform; `hops terminal` starts one")
            }
        let late = Overview(failure: HopsError(.timedOut, "no reply in time"))
        let cluster = platform.cluster == nil ? nil : results.compactMap(\.overview).first ?? late
        let isHealthy =
            rows.allSatisfy { $0.status == "healthy" } && (cluster == nil || cluster?.unhealthyApps?.isEmpty == true)
        return Report(
            internalMode: isActive, reason: reason, identity: identity?.name, role: identity?.role,
            namespace: identity.flatMap { _ in try? platform.namespace() },
            project: platform.settings.project ?? "default", healthy: isHealthy,
            services: rows, cluster: cluster)
    }

    private func overview() -> Overview? {
        guard platform.cluster != nil else { return nil }
        do { return try Overview(of: platform) } catch { return Overview(failure: error) }
    }

    @Sendable private func hivemind() -> Health? {
        guard let cluster = platform.cluster else { return nil }
        let address = cluster.address.socket ?? cluster.address.context.map { "context \($0)" }
        return measure(Health(service: "hivemind", address: address)) {
            let status = try cluster.call(SystemAPI.status, timeout: remaining)
            guard status.leader != nil else { throw HopsError(.failed, "node \(status.node) has no leader") }
            // If this fails, the services in the cluster are missing from the report.
            _ = (try platform.services(), try platform.externalServices())
            let nodes = try cluster.call(NodeAPI.list, timeout: remaining).items
            let lost = nodes.filter { ["down", "suspect"].contains($0.state) }
            guard lost.isEmpty else {
                let names = lost.prefix(10).map { "node \($0.name) is \($0.state)" }.joined(separator: ", ")
                throw HopsError(.failed, "\(names); \(nodes.count - lost.count) of \(nodes.count) nodes respond")
            }
            return (["version \(status.version) on node \(status.node)"] + status.conditions).joined(separator: "; ")
        }
    }

    @Sendable private func store() -> Health? {
        let settings = platform.settings
        switch settings.location {
        case .directory(let path):
            return measure(Health(service: "store", address: path)) {
                guard Files.exists(path) else { return "local; the first command creates it" }
                guard Files.isDirectory(path) else { throw HopsError(.failed, "it is not a directory") }
                guard access(path, R_OK | W_OK | X_OK) == 0 else { throw Files.error("use `\(path)`") }
                return "local"
            }
        case .host(let host):
            return measure(Health(service: "store", address: Secrets.masked(host))) {
                let client = try RemoteClient(host: host, apiKey: settings.apiKey, project: settings.project)
                let health = try client.call(ServerOperations.health, Empty())
                // Unlike the health check, this needs a valid key.
                _ = try client.call(ServerOperations.projects, Empty())
                return "version \(health.version)" + (health.readOnly ? ", read-only" : "")
            }
        }
    }

    private func check(_ kind: ServiceKind) -> Health? {
        var health = Health(service: kind.rawValue)
        do {
            guard var address = try platform.find(kind) else { return nil }
            (health.address, health.foundBy, address.timeout) = (address.description, address.foundBy, platform.timeout)
            return measure(health) { [address] in try (probes[kind] ?? standardProbe)(address) }
        } catch {
            // Hivemind's own row reports a failure of the cluster once.
            let isConfigured = kind.variables.contains { environmentValue($0) != nil }
            guard isConfigured || platform.settings.config[kind.configKey] != nil || isClusterListed else { return nil }
            health.fail(error)
            return health
        }
    }

    private var isClusterListed: Bool {
        platform.cluster == nil || (try? (platform.services(), platform.externalServices())) != nil
    }

    private func measure(_ health: Health, _ probe: @escaping @Sendable () throws -> String?) -> Health {
        var health = health
        let start = ContinuousClock.now
        switch concurrently([probe], within: remaining, { try $0() })[0] {
        case .success(let detail):
            health.detail = detail.map { String($0.prefix(300)) }
            health.latencyMilliseconds = Int(((.now - start) / .milliseconds(1)).rounded(.up))
        case .failure(let error): health.fail(error)
        case nil: health.fail(HopsError(.timedOut, "no reply in time"))
        }
        return health
    }
}
