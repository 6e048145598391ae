// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import ClusterAdmin
internal import DaemonSupport
internal import Discovery
internal import HTTPClient
internal import Logging
internal import Model
internal import NIOPosix
internal import Orchestrator
package import Replication
internal import Store
internal import Synchronization
package import WebRouting

/// Answers for the cluster domain on port 53 of this node's public address.
///
/// It reads the local state and checks the other nodes itself, so it needs neither a leader nor a quorum.
package struct ZoneServer: NodeLoop {
    /// The status that other nodes ask for.
    private final class Shared: Sendable {
        let status: Mutex<ZoneCall.Answer> = Mutex(ZoneCall.Answer())
    }

    private struct Facts: Sendable {
        var plan: ZonePlan
        var own: ZonePlan.Entry
        var hasRoutes: Bool
        var challenges: [String: [String]]
    }

    private static let port: Int = 53
    private static let checkLimit: Duration = .milliseconds(1_500)

    private let backend: NodeBackend
    private let obstacles: WebObstacles
    private let shared: Shared = Shared()
    private var facts: Facts?
    private var mark: StateMark
    private var health: ProxyHealth = ProxyHealth()
    private var running: (server: DNSServer, address: String)?

    package init(_ backend: NodeBackend, obstacles: WebObstacles) {
        self.backend = backend
        self.obstacles = obstacles
        mark = StateMark(backend.core.proposals, milliseconds: 0)
    }

    package var pace: Pace { .state(every: .seconds(2), backend.core.proposals) }

    package func register() {
        backend.calls.register(ZoneCall.self) { [self] call, _ in
            switch call {
            case .zoneStatus: return shared.status.withLock { $0 }
            case .zonePortCheck(let address):
                // A server that was just turned off may still have the port.
                guard shared.status.withLock({ $0.proxyWorks == nil }) else { return ZoneCall.Answer() }
                do throws(DNSServerError) {
                    try NameSockets(address: localAddress(of: address), port: Self.port, count: 1).close()
                    return ZoneCall.Answer()
                } catch { return ZoneCall.Answer(fault: Self.reason(for: error)) }
            }
        }
    }

    package mutating func round() async throws -> Wake {
        if !mark.isCurrent {
            let next = StateMark(backend.core.proposals)
            facts = try await backend.state.read { [own = backend.identity.id] in try Self.read($0, own: own) }
            mark = next
        }
        // A removed node reaches no other, so it would answer with its own address.
        guard let facts, !backend.membership.isRemoved() else {
            await stop()
            shared.status.withLock { [index = mark.index] in $0 = ZoneCall.Answer(index: index) }
            return .onWrite
        }
        await checkProxies(facts)
        let fault = await serve(zone(facts), on: localAddress(of: facts.own.address))
        let before = shared.status.withLock { [index = mark.index] status in
            defer { (status.index, status.fault) = (index, fault) }
            return status.fault
        }
        if let fault, fault != before {
            backend.log.error("cannot serve the cluster domain", metadata: ["reason": "\(fault.message)"])
        }
        return .onTimer
    }

    package func report(_ error: any Error) {
        backend.log.warning("cannot update the DNS zone of the cluster domain", metadata: ["error": "\(error)"])
    }

    package func finish() async { await running?.server.stop() }

    /// Nil if this node is not to serve a zone.
    private static func read(_ view: StateView, own: NodeID) throws -> Facts? {
        guard let domain = try view.servedZone() else { return nil }
        let plan = try ZonePlan(domain: domain, view)
        guard let entry = plan.entries.first(where: { $0.node.id == own }) else { return nil }
        var challenges: [String: [String]] = [:]
        for row in try view.webCertificates() where row.source == .local || row.source == .acme {
            guard let proof = row.open else { continue }
            challenges[CertificatePlan.challengeName(of: row.name), default: []].append(proof)
        }
        return Facts(plan: plan, own: entry, hasRoutes: try !view.servedRoutes().isEmpty, challenges: challenges)
    }

    private func zone(_ facts: Facts) -> PublicZone {
        let plan = facts.plan
        let hosts = Dictionary(keepingFirst: plan.entries.map { ($0.label, $0.address) })
        return PublicZone(
            domain: plan.domain, nameServers: plan.nameServers.map(\.label), hosts: hosts,
            addresses: plan.addresses(health), texts: facts.challenges)
    }

    private mutating func checkProxies(_ facts: Facts) async {
        // A cluster without routes runs no proxy.
        let works = facts.hasRoutes ? await ownProxyResponds() : true
        shared.status.withLock { $0.proxyWorks = works }
        let nodes = facts.plan.candidates.map(\.node)
        var checks: [NodeID: ProxyHealth.Check] = [:]
        for (node, answer) in await backend.calls.answers(to: ZoneCall.zoneStatus, of: nodes, deadline: Self.checkLimit)
        {
            // A node that has not checked its proxy yet gets the benefit of the doubt.
            checks[node.id] = (try? answer.get()).map { $0.proxyWorks == false ? .broken : .works } ?? .silent
        }
        health.record(checks)
    }

    /// Any status will do: the request names no route. Another program on the port shows as an obstacle.
    private func ownProxyResponds() async -> Bool {
        guard !obstacles.all.contains(where: { $0.domain == nil }) else { return false }
        var request = HTTPRequest(
            url: "http://127.0.0.1:\(obstacles.ports.http)/",
            headers: ["Host": "check.invalid", "Connection": "close"],
            limits: HTTPLimits(total: Self.checkLimit))
        request.followsRedirects = false
        enum Lazy { static let client: HTTPClient = HTTPClient(transfersMax: 2) }
        return (try? await Lazy.client.stream(request)) != nil
    }

    /// A single address, because systemd-resolved has port 53 of 127.0.0.53, and a wildcard socket would collide with it.
    private func localAddress(of address: IPv4Address) -> String {
        guard HostAddresses.lacks(address.description) else { return address.description }
        guard let cluster = backend.membership.cluster, cluster.own.address.host == address.description else {
            return HostAddresses.primary()
        }
        return cluster.listen.host
    }

    /// - Returns: why the server cannot listen. The next round tries again.
    private mutating func serve(_ zone: PublicZone, on address: String) async -> Reason? {
        if let running, running.address == address {
            running.server.publish(zone: zone)
            return nil
        }
        await running?.server.stop()
        running = nil
        let server = DNSServer(zone: zone, eventLoopGroup: MultiThreadedEventLoopGroup.singleton)
        do {
            try await server.start(on: try NameSockets(address: address, port: Self.port, count: 1))
        } catch let error as DNSServerError {
            return Self.reason(for: error)
        } catch { return Reason(.networkFailed, "cannot serve DNS on \(address): \(failureText(error))") }
        running = (server, address)
        await backend.effects.networking.openPublicDNS(true)
        backend.log.notice(
            "serving the cluster domain", metadata: ["domain": "\(zone.domain)", "address": "\(address)"])
        return nil
    }

    private mutating func stop() async {
        guard let server = running?.server else { return }
        await server.stop()
        await backend.effects.networking.openPublicDNS(false)
        (running, health) = (nil, ProxyHealth())
    }

    private static func reason(for error: DNSServerError) -> Reason {
        Reason(
            .portInUse, "cannot listen on port \(error.port) of \(error.address): \(error.detail)",
            hint: "run `ss -tulnp sport = 53` there, and stop the program or the app that has the port")
    }
}
