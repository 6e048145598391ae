// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import ContainerRuntime
internal import DaemonSupport
package import Findings
internal import Logging
package import Model
internal import Orchestrator
internal import Store
internal import WebRouting

/// A network that records the calls of containers. The simulated one does not.
package protocol CallRecording: Sendable {
    /// The refused calls of all containers, and the tracked connections that `sources` opened.
    func recordedCalls(from sources: Set<IPv4Address>, includingAnswered: Bool, now: Timestamp) async throws
        -> [NetworkObservation.Calls]
}

/// A name service that records failed lookups.
package protocol LookupRecording: Sendable {
    func recordedMisses(now: Timestamp) -> [NetworkObservation.Miss]
}

extension NodeObserver {
    private static let socketListsMax: Int = 200
    private static let callsOfTaskMax: Int = 16
    private static let pathLimit: Duration = .milliseconds(400)

    /// Without examined apps it reads only the sockets of `callees`. What cannot be read is left out.
    func observeNetwork(_ request: ObservationRequest, tasks: [TaskRow], callees: [TaskRow]) async
        -> NetworkObservation
    {
        var seen: NetworkObservation = NetworkObservation()
        var (others, routed): ([TaskRow], Set<ObjectKey>) = (callees, [])
        do {
            if !request.apps.isEmpty { (others, routed) = try await observeTraffic(of: request.apps, tasks, &seen) }
        } catch {
            backend.log.debug("cannot read the traffic of containers", metadata: ["error": "\(error)"])
        }
        seen.sockets = await sockets(of: tasks + (request.apps.isEmpty ? [] : callees) + others, routed: routed)
        return seen
    }

    /// - Returns: the other tasks that the apps may call, and the apps that have routes.
    private func observeTraffic(of apps: [ObjectKey], _ tasks: [TaskRow], _ seen: inout NetworkObservation)
        async throws -> ([TaskRow], Set<ObjectKey>)
    {
        let own: NodeID = backend.identity.id
        let (routes, local, remotes): ([WebRouteRow], [TaskRow], [RemoteNode]) = try await backend.state.read { view in
            let ready: Set<NodeID> = Set(try view.nodes().filter { $0.liveness == .ready }.map(\.id))
            let asked: Set<ObjectKey> = Set(apps)
            let routes: [WebRouteRow] = try Set(apps.map(\.namespace)).flatMap { try view.webRoutes(namespace: $0) }
                .filter { row in
                    row.spec.goals.contains { asked.contains(ObjectKey(namespace: row.namespace, name: $0.app)) }
                }
            return (
                routes, try view.livingTasks(node: own),
                try view.remoteNodes(of: own).filter { ready.contains($0.id) }
            )
        }
        func target(of request: WebRequest) -> UInt64 { StableHash.of("\(request.method) \(request.url)".utf8) }
        seen.bounces = [:]
        for route in routes {
            for request in requests.recent.bounces(of: route.address, version: route.version).map(\.request) {
                seen.bounces?[route.address, default: []].append(
                    NetworkObservation.Bounce(
                        at: request.endedAt, client: request.client, scheme: request.forwarded ?? .unknown,
                        target: target(of: request)))
            }
            seen.requests[route.address] = requests.recent.records(of: route.address, version: route.version)
                .map { record in
                    NetworkObservation.Request(
                        at: record.request.endedAt, status: record.request.status, fault: record.request.fault,
                        target: target(of: record.request),
                        app: record.answerer?.app.name, task: record.answerer?.task)
                }
        }
        let sources: Set<IPv4Address> = Set(tasks.map(\.address))
        if let names = backend.effects.names as? any LookupRecording {
            seen.misses = names.recordedMisses(now: Clock.now()).filter { sources.contains($0.source) }
        }
        guard let network = backend.effects.networking as? any CallRecording else { return ([], []) }
        seen.refusedPorts = await backend.effects.networking.portTraffic().filter { $0.refused > 0 }.map(\.port)
        if !remotes.isEmpty, !tasks.isEmpty || seen.requests.values.joined().contains(where: { $0.fault != nil }) {
            // A node without an overlay cannot probe, and has its own finding.
            let paths: [PathDiagnosis]? = try? await backend.effects.networking.probe(remotes, within: Self.pathLimit)
            seen.paths = paths?.filter { $0.finding != .healthy } ?? []
        }
        let calls: [NetworkObservation.Calls] = try await network.recordedCalls(
            from: sources, includingAnswered: seen.paths.contains { $0.finding == .wrongMTU }, now: Clock.now())
        seen.calls = Dictionary(grouping: calls, by: \.source).values.flatMap { own in
            own.sorted { ($0.at, $0.count) > ($1.at, $1.count) }.prefix(Self.callsOfTaskMax)
        }
        let (called, namespaces): (Set<IPv4Address>, Set<String>) = (
            Set(calls.map(\.destination)), Set(apps.map(\.namespace))
        )
        return (
            local.filter { called.contains($0.address) } + local.filter { namespaces.contains($0.app.namespace) },
            Set(
                routes.flatMap { route in route.spec.goals.map { ObjectKey(namespace: route.namespace, name: $0.app) } }
            )
        )
    }

    private func sockets(of tasks: [TaskRow], routed: Set<ObjectKey>) async -> [TaskID: NetworkObservation.Sockets] {
        // The process ids of simulated containers are invented.
        guard backend.effects.runtime is ContainerdRuntime else { return [:] }
        let end: ContinuousClock.Instant = .now + .milliseconds(400)
        var found: [TaskID: NetworkObservation.Sockets] = [:]
        for task in tasks where found[task.id] == nil && found.count < Self.socketListsMax && ContinuousClock.now < end
        {
            guard let pid = task.status.pid,
                let read = await ServerSockets(pid: pid, findsWaits: routed.contains(task.app))
            else { continue }
            let listeners: [NetworkObservation.Listener] = read.servers.map { server in
                var listener: NetworkObservation.Listener = NetworkObservation.Listener(
                    HostPort(server.port.number, protocol: server.port.protocol),
                    server.isLoopback ? .loopback : server.isIPv6Only ? .ipv6Only : .reachable)
                (listener.queued, listener.isQueueFull) = (server.queued, server.isQueueFull)
                listener.unacceptedMilliseconds = server.unacceptedMilliseconds
                listener.unansweredMilliseconds = server.unansweredMilliseconds
                return listener
            }
            found[task.id] = NetworkObservation.Sockets(listeners, connectFailures: read.connectFailures)
        }
        return found
    }
}
