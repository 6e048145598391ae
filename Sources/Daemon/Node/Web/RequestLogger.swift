// SPDX-License-Identifier: Apache-2.0
package import DaemonSupport
package import Logging
package import Model
internal import NodeMetrics
internal import Orchestrator
package import Replication
package import Store

/// Writes down what is asked of this node's web proxy, and who answered.
package struct RequestLogger: NodeLoop {
    /// The pipe they come by holds some thousands.
    private static let interval = Duration.milliseconds(200)
    private static let busyInterval = Duration.milliseconds(100)

    private let node: NodeID
    private let proposals: Proposals
    package let state: StateMachine
    package let networking: any Networking
    package let requests: RequestLog
    package let traces: TraceQueue
    package let log: Logger
    private var fault: String?
    private var routesCheckAt: Int64 = 0

    package init(
        node: NodeID, core: CoreOwner, networking: any Networking, requests: RequestLog, traces: TraceQueue, log: Logger
    ) {
        self.node = node
        proposals = core.proposals
        state = core.state
        self.networking = networking
        self.requests = requests
        self.traces = traces
        self.log = log
    }

    package var pace: Pace { .state(every: Self.interval, proposals) }

    package mutating func round() async -> Wake {
        while await recordRequests(), await Clock.tick(every: Self.busyInterval) {}
        guard Clock.monotonic() >= routesCheckAt else { return .onTimer }
        if let routes = try? await state.read({ try $0.webRoutes().map(\.address) }) {
            requests.recent.keep(only: Set(routes))
            // The wait for a write has a limit, so a later round finds the last requests of a deleted route.
            if routes.isEmpty { return .onWrite }
        }
        routesCheckAt = Clock.monotonic() + 60_000
        return .onTimer
    }

    /// - Returns: whether there were requests.
    private mutating func recordRequests() async -> Bool {
        let found = await networking.webRequests(now: Clock.now())
        guard !found.isEmpty else { return false }
        var why: String?
        do {
            let (records, versions) = try await state.read { [node] view in
                var versions: [WebAddress: UInt64] = [:]
                for route in Self.routes(of: found) { versions[route] = try view.webRoute(route)?.version }
                return (try Self.records(found, view, own: node), versions)
            }
            requests.recent.add(records, versions: versions)
            if traces.isWanted { traces.add(records.compactMap { RouteSpan.make($0) }) }
            try await Thread.value { [requests] in
                Result { () throws(DiskFailure) in try requests.append(records) }
            }.get()
        } catch is CancellationError { return false } catch { why = "\(error)" }
        // Said once, however many are lost.
        if let why, why != fault {
            log.warning("cannot write the request log", metadata: ["reason": "\(why)"])
        } else if why == nil, fault != nil {
            log.notice("writing the request log again")
        }
        fault = why
        return true
    }

    /// Compares before it hashes, because most requests have the route of the one before.
    private static func routes(of requests: [WebRequest]) -> Set<WebAddress> {
        var routes: Set<WebAddress> = []
        var last: WebAddress?
        for index in requests.indices where requests[index].route != last {
            last = requests[index].route
            if let last { routes.insert(last) }
        }
        return routes
    }

    /// With the addresses at which the proxy asks them.
    private static func tasks(of service: ServiceRow, _ view: StateView, own: NodeID) throws -> [TaskRow] {
        var tasks = try view.tasks(app: service.app).filter { $0.service == service.name }
        guard service.spec.options?.network == .host else { return tasks }
        let nodes = try view.nodes(seenFrom: own)
        for index in tasks.indices {
            let node = nodes.first { $0.id == tasks[index].node }
            if let text = node?.address, let address = IPv4Address(text) { tasks[index].address = address }
        }
        return tasks
    }

    /// What the state says of a route.
    private struct Known {
        var namespace: String
        var services: [ServiceRow]
        var tasks: [TaskRow]
    }

    /// All that tells who answered a request: most of a busy route are alike in it.
    private struct Way: Hashable {
        var route: WebAddress?
        var server: IPv4Address?
        var wasAnswered: Bool
    }

    package static func records(_ requests: [WebRequest], _ view: StateView, own: NodeID) throws -> [RequestRecord] {
        var known: [WebAddress: Known?] = [:]
        func find(_ address: WebAddress) throws -> Known? {
            if let found = known[address] { return found }
            let found = try view.webRoute(address).map { row in
                let services = try WebPlan.goals(of: row) { try view.services(of: $0) }.compactMap(\.self)
                return Known(
                    namespace: row.namespace, services: services,
                    tasks: try services.flatMap { try tasks(of: $0, view, own: own) })
            }
            known[address] = .some(found)
            return found
        }
        var ends: [Way: (namespace: String?, answerer: RequestRecord.Answerer?)] = [:]
        return try requests.map { request in
            let way = Way(
                route: request.route, server: request.server, wasAnswered: request.status != nil && request.fault == nil
            )
            if let end = ends[way] { return RequestRecord(request, namespace: end.namespace, answerer: end.answerer) }
            let route = try way.route.flatMap(find)
            let answerer = route.flatMap { Self.answerer(by: way, of: $0) }
            ends[way] = (route?.namespace, answerer)
            return RequestRecord(request, namespace: route?.namespace, answerer: answerer)
        }
    }

    private static func answerer(by way: Way, of route: Known) -> RequestRecord.Answerer? {
        guard let server = way.server,
            let service = route.services.first(where: { $0.vip == server }) ?? route.services.first
        else { return nil }
        // An address belongs to one task after the other.
        let own = route.tasks.filter { $0.address == server }.max { $0.sequence < $1.sequence }
        let ready = route.tasks.filter {
            $0.goal == .run && $0.status.ready && !$0.isQuiet && ($0.app, $0.service) == (service.app, service.name)
        }
        let task = own ?? (way.wasAnswered && ready.count == 1 ? ready[0] : nil)
        return RequestRecord.Answerer(
            app: task?.app ?? service.app, service: task?.service ?? service.name, replica: task?.replica,
            task: task?.id)
    }
}
