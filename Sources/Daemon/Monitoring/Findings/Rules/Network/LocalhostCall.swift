// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// A task calls `localhost` for a server that runs in another container.
///
/// Such a call never leaves the container, so the log gives the address and the kernel's counter confirms the failures.
enum LocalhostCall {
    private static let hosts: [String] = ["localhost", "127.0.0.1", "::1"]
    private static let errorWords: [String] = [
        "refused", "can't connect", "could not connect", "couldn't connect", "failed to connect", "unable to connect",
    ]
    private static let imagesByPort: [UInt16: [String]] = [
        3306: ["mysql", "mariadb"], 5432: ["postgres", "postgis"], 5672: ["rabbitmq"], 6379: ["redis", "valkey"],
        11211: ["memcached"], 27017: ["mongo"],
    ]

    static func find(_ facts: Facts) throws -> [Finding] {
        try facts.apps.flatMap(facts.callers).compactMap { try finding($0, facts) }.onePerCause
    }

    private static func finding(_ task: TaskRow, _ facts: Facts) throws -> Finding? {
        let sockets: NetworkObservation.Sockets? = facts.sockets(of: task)
        let lines: [TaskLogLine] = facts.log(of: task, since: task.createdAt, containing: errorWords)
            .filter { line in hosts.contains { line.text.contains($0) } }
        guard let last = lines.last, sockets?.connectFailures != 0, task.spec.options?.network != .host,
            last.at >= task.status.startedAt ?? last.at || facts.uptime(of: task) < 5_000,
            // An app may wait for its own server to start.
            task.status.pid == nil
                || facts.now - last.at < 15_000 && (task.status.restarts > 0 || last.at - lines[0].at >= 5_000)
        else { return nil }
        // A proxy's complaint about its upstream also mentions its own name and its client.
        let calls: [NetworkObservation.Calls] = facts.observed.nodes[task.node]?.network?.calls ?? []
        guard !calls.contains(where: { $0.source == task.address && $0.outcome == .refused && last.at - $0.at < 2_000 })
        else { return nil }
        var settings: [HostSetting] = HostSetting.all(naming: hosts, in: task.spec)
        let port: UInt16? = port(in: last.text) ?? (settings.count == 1 ? settings[0].port : nil)
        let own: [UInt16] = (sockets?.listeners.map(\.port.number) ?? []) + task.spec.ports.map(\.containerPort)
        // Without a port, only the end of the complaints shows that the app's own server has started.
        guard port.map({ !own.contains($0) }) ?? (own.isEmpty || facts.now - last.at < 5_000) else { return nil }
        settings.removeAll { $0.port != port && $0.port != nil }
        let services: [ServiceRow] = try facts.serviceRows(in: task.app.namespace).filter { !$0.removed }
        let servers: [ServiceRow] = try port.map { try Self.servers(on: $0, for: task, services, facts) } ?? []
        var finding: Finding = Finding(
            "localhost_call", facts.object(of: task),
            "it calls localhost\(port.map { ":\($0)" } ?? ""), which is the container itself, and the call is refused",
            fix: "use the name of the service that it should call instead of localhost",
            guess: servers.count != 1 || sockets == nil)
        finding.reasonCode = .networkFailed
        let host: String? = servers.count == 1 ? HostSetting.host(of: servers[0], among: services, from: task.app) : nil
        if let host, let port {
            finding.evidence = ["`\(host)` serves port \(port)"]
            finding.setFix("use the host name `\(host)` instead of localhost")
        }
        if host == nil, let open = sockets?.listeners.map(\.port).filter({ $0.protocol == .tcp }), !open.isEmpty {
            finding.evidence = ["the container and its sidecars listen on \(open.shown)"]
            finding.setFix("call that port, or use the name of another service instead of localhost")
        }
        // Of several variables without a port, some may be meant for the container itself.
        let isClear: Bool = settings.count == 1 || settings.allSatisfy { $0.port != nil }
        HostSetting.change(settings, of: task, host: isClear ? host : nil, in: &finding)
        return facts.dated(finding.showing([last.text], of: task), of: task)
    }

    /// Reads `localhost:5432`, `[::1]:5432`, `localhost port 5432` and `(127.0.0.1), port 5432`.
    static func port(in line: String) -> UInt16? {
        for range in hosts.flatMap({ line.ranges(of: $0) }) {
            let rest: Substring = line[range.upperBound...].drop { "])'\", ".contains($0) }
            guard rest.hasPrefix(":") || rest.hasPrefix("port") else { continue }
            let digits: Substring = rest.dropFirst(rest.hasPrefix(":") ? 1 : 5).prefix(while: \.isNumber)
            if let port = UInt16(digits) { return port }
        }
        return nil
    }

    /// The services of the task's app that serve the port, or else those of its namespace.
    /// - Parameter services: those of the task's namespace.
    private static func servers(on port: UInt16, for task: TaskRow, _ services: [ServiceRow], _ facts: Facts) throws
        -> [ServiceRow]
    {
        let listening: [TaskRow] = try facts.tasksWithSockets(in: task.app.namespace).filter {
            $0.spec.options?.network != .host
                && facts.sockets(of: $0)?.listener(on: HostPort(port, protocol: .tcp))?.scope == .reachable
        }
        let byApp: [ObjectKey: [TaskRow]] = Dictionary(grouping: listening, by: \.app)
        let servers: [ServiceRow] = services.filter { service in
            guard (service.app, service.name) != (task.app, task.service) else { return false }
            return (byApp[service.app] ?? []).contains { $0.service == service.name }
                || service.spec.ports.contains { $0.containerPort == port }
                || imagesByPort[port]?.contains { service.spec.image.contains($0) } == true
        }
        let siblings: [ServiceRow] = servers.filter { $0.app == task.app }
        return siblings.isEmpty ? servers : siblings
    }
}
