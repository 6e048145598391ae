// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// How tasks are reached before they are ready, and how they see their own names (ADR 44).
enum StartingTasks {
    /// With the container's own address, they fit into a DNS answer of 512 bytes.
    static let peersMax: Int = 24

    /// The tasks that other containers reach while a service has no ready task. Clustered software needs its peers to become ready.
    static func endpoints(
        of service: ServiceRow, among tasks: [TaskRow], silent: [NodeID: NodeRow.Liveness]
    ) -> [IPv4Address] {
        guard !service.removed, followsDocker(service.spec) else { return [] }
        // A readiness probe is an explicit request for no traffic.
        let running: [TaskRow] = tasks.filter {
            isLiving($0, silent) && ($0.status.pid != nil || $0.status.state == .starting) && !$0.isQuiet
                && $0.spec.health?.separate == nil
        }
        let reachable: [TaskRow] = running.filter { silent[$0.node] == nil }
        return (reachable.isEmpty ? running : reachable).map(\.address).sorted()
    }

    /// The answers for the names of their own service, for the tasks of one service.
    static func ownNames(
        of service: ServiceRow, among tasks: [TaskRow], silent: [NodeID: NodeRow.Liveness]
    ) -> [TaskID: OwnNames] {
        // Other apps get the virtual IP.
        guard service.spec.labels["com.docker.compose.project"] != nil else { return [:] }
        // A scheduled or one-off run resolves names in another app, where a service may have the run's name.
        guard followsDocker(service.spec), RunOf(service.spec) == nil else { return [:] }
        let aliases: [String] = service.spec.aliases ?? []
        let living: [TaskRow] = tasks.filter { isLiving($0, silent) }
        // The two sides of a blue-green rollout do not see each other.
        let peers: [Bool: [IPv4Address]] = Dictionary(grouping: living, by: \.isQuiet).mapValues { side in
            Array(side.map(\.address).sorted().prefix(peersMax))
        }
        var callsItself: [Int: Bool] = [:]
        var found: [TaskID: OwnNames] = [:]
        for task in tasks where !task.status.state.isTerminal {
            let hidesPeers: Bool =
                callsItself[task.generation] ?? healthCheck(of: task.spec, mentions: [service.name] + aliases)
            callsItself[task.generation] = hidesPeers
            found[task.id] = OwnNames(
                service: service.name, aliases: aliases,
                hostname: task.spec.hostname == nil
                    ? task.spec.generatedHostname(of: task.files?.origin ?? task.id) : nil,
                peers: peers[task.isQuiet] ?? [], hidesPeers: hidesPeers)
        }
        return found
    }

    /// False where a name has another meaning: a database's name is its primary, a Kubernetes Service has only ready pods and may
    /// forward ports, and the name of a standalone container is its address already.
    private static func followsDocker(_ spec: ServiceSpec) -> Bool {
        spec.operatorName == nil && spec.standalone == nil && spec.discovery == nil
            && spec.labels["hivemind.import"] == nil
    }

    private static func isLiving(_ task: TaskRow, _ silent: [NodeID: NodeRow.Liveness]) -> Bool {
        task.goal == .run && task.status.state < .stopping && !task.isPaused && task.spec.isInCluster
            && silent[task.node] != NodeRow.Liveness.down
    }

    /// Clients such as curl try the next address when the first one refuses, so a peer could pass such a check.
    private static func healthCheck(of spec: ServiceSpec, mentions names: [String]) -> Bool {
        guard case .command(let command)? = spec.health?.probe else { return false }
        func words(_ text: String) -> [String] {
            text.split { !$0.isLetter && !$0.isNumber && !"-_.".contains($0) }.map(String.init)
        }
        let direct: [String] = command.flatMap(words)
        let expanded: [String] = direct.compactMap { spec.environment[$0] }.flatMap(words)
        return (direct + expanded).contains { names.contains($0.lowercased()) }
    }
}
