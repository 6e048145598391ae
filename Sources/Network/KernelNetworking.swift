// SPDX-License-Identifier: Apache-2.0
public import Model
package import Programs

/// The network of this node, in the kernel: routed veth pairs, rules in the table `inet hivemind`, both of which
/// outlive the daemon and are taken over by the next one.
///
/// Namespaces are bind mounts `<data-dir>/netns/<task id>`; links of the node are named `hm<task id>`; routes carry
/// protocol 111. One daemon per network namespace. Everything runs on one thread, in the order it was asked for.
/// Errors are `NetworkError`.
///
/// Cost in a debug build on a busy two-core machine with 1,000 services of 3: attach 3 to 8 ms, detach 35 to 50 ms
/// (the kernel waits for readers), one endpoint less about 15 ms, most of it a walk of the kernel's connection table;
/// the rule transaction itself 0.7 ms.
public final class KernelNetworking: Networking {
    private let engine: NetworkEngine
    private let hostFirewall: HostFirewall
    let webProxy: WebProxy
    private let proxyRest: ProxyRest
    private let proxyRequests: ProxyRequests

    /// Works in the network namespace of the process. Opens nothing yet.
    /// - Parameters:
    ///   - dataDirectory: absolute; handles of namespaces are kept in its folder `netns`.
    ///   - proxyUntold: hears of virtual addresses whose replicas changed while the web proxy did not answer.
    ///   - shelter: moves a process that outlives the daemon out of the daemon's service.
    /// - Throws: when no thread can be started.
    public convenience init(
        dataDirectory: String, webPorts: WebPorts = WebPorts(),
        proxyUntold: @escaping @Sendable ([IPv4Address]) -> Void = { _ in },
        shelter: @escaping @Sendable (Int32) -> Void = { _ in }
    ) throws {
        try self.init(
            dataDirectory: dataDirectory, namespacePath: nil,
            hostFirewall: HostFirewall(worker: try WorkerThread(namespacePath: nil)), webPorts: webPorts,
            proxyUntold: proxyUntold, shelter: shelter)
    }

    /// - Parameter namespacePath: the namespace to work in instead of the process's own.
    package convenience init(dataDirectory: String, namespacePath: String?, webPorts: WebPorts = WebPorts()) throws {
        try self.init(
            dataDirectory: dataDirectory, namespacePath: namespacePath,
            hostFirewall: HostFirewall(worker: try WorkerThread(namespacePath: namespacePath)), webPorts: webPorts)
    }

    init(
        dataDirectory: String, namespacePath: String?, hostFirewall: HostFirewall, webPorts: WebPorts = WebPorts(),
        proxyUntold: @escaping @Sendable ([IPv4Address]) -> Void = { _ in },
        shelter: @escaping @Sendable (Int32) -> Void = { _ in }
    ) throws {
        engine = NetworkEngine(worker: try WorkerThread(namespacePath: namespacePath), dataDirectory: dataDirectory)
        self.hostFirewall = hostFirewall
        webProxy = WebProxy(
            worker: try WorkerThread(namespacePath: namespacePath), dataDirectory: dataDirectory, ports: webPorts,
            shelter: shelter)
        proxyRest = ProxyRest(dataDirectory: dataDirectory, warn: proxyUntold)
        proxyRequests = ProxyRequests(
            worker: try WorkerThread(namespacePath: namespacePath),
            path: "\(dataDirectory)/web/\(ProxyConfiguration.requestPipe)")
    }

    package var supervisedProxy: any SupervisedProgram { SupervisedProxy(proxy: webProxy) }

    /// Takes over what an earlier run left, without a gap for open or new connections.
    ///
    /// Sets `ip_forward` and `route_localnet`, no `send_redirects`, and how connections are tracked; it stays so after
    /// `tearDown`.
    /// - Throws: `.overlap` naming the host's route, `.invalid` for ranges that do not fit each other.
    public func prepare(_ node: NodeNetwork) async throws { try await engine.prepare(node) }

    /// One VXLAN device, `hm.vx`; for each node a forwarding entry, a permanent neighbour and a route, so that nothing is
    /// ever flooded or asked for. Compares all of it with the kernel's and changes what differs: to be called when the
    /// list changed, and now and then. What leads to nodes that stay is not touched.
    ///
    /// The MTU of the device and of every container is that of the underlay's link less 50 bytes. With encryption the device
    /// sends through one of WireGuard, `hm.wg`, and 60 more go.
    /// - Throws: `.notFound` when no link has this node's address, `.alreadyExists` or `.busy` when another device or
    ///   program has the overlay's port, `.overlap` naming a route of the host, `.invalid` when the underlay's MTU is too
    ///   small or the node was prepared without an end of the overlay.
    public func connect(_ nodes: [RemoteNode]) async throws -> [RefusedNode] { try await engine.connect(nodes) }

    /// Tries the way to every one of `nodes` with real packets of both sizes, and changes nothing.
    ///
    /// All at once, on a thread of its own: other calls go on.
    /// - Parameters:
    ///   - nodes: every other node, so that two with one address are found.
    ///   - limit: how long an answer may take; returns earlier when all have answered.
    /// - Returns: one for each, in their order.
    public func diagnose(_ nodes: [RemoteNode], within limit: Duration) async throws -> [OverlayDiagnosis] {
        let (probe, broken, conditions) = try await engine.makeProbe(nodes)
        let answers = try await NetworkThread.runAside { probe.run(nodes, within: limit) }
        return nodes.map { node in
            OverlayDiagnosis(
                node, answers[node.id] ?? [], isWired: !broken.contains(node.id), others: nodes, conditions)
        }
    }

    public func probe(_ nodes: [RemoteNode], within limit: Duration) async throws -> [PathDiagnosis] {
        let found = try await diagnose(nodes, within: limit)
        // What was sent had to be encrypted: whoever answered has agreed on keys by now.
        let handshakes = try await engine.handshakes()
        return found.map {
            PathDiagnosis(
                node: $0.node, finding: $0.finding, reason: $0.reason, lastHandshake: handshakes[$0.node])
        }
    }

    /// The interface is `eth0`, with the address as /32. Completes or rebuilds what a crash left.
    /// - Throws: `.invalid` for an address outside this node's subnet, `.alreadyExists` when another task has it.
    public func attach(_ request: AttachmentRequest) async throws -> NetworkAttachment {
        try await engine.attach(request)
    }

    /// Of TCP, and where its service has others.
    public func silence(task: TaskID) async throws { try await engine.silence(task) }

    public func refusing() async -> [IPv4Address] { (try? await engine.refusing()) ?? [] }

    /// TCP connections of the task end here; until then they go on, in service or not.
    public func detach(task: TaskID) async throws { try await engine.detach(task) }

    public func attachedTasks() async throws -> [TaskID] { try await engine.attachedTasks() }

    public func conflicts(_ ranges: AddressRanges) async throws -> [Reason] {
        try await engine.conflicts(ranges).map(\.reason)
    }

    public func freeRanges(insteadOf ranges: AddressRanges) async throws -> AddressRanges {
        try await engine.freeRanges(insteadOf: ranges)
    }

    /// On a thread of its own: other calls go on.
    public func knock(
        _ others: [IPv4Address], from own: OverlayEnd, nonce: [UInt8], within limit: Duration
    ) async throws -> [IPv4Address: Knocks] {
        let knock = try await engine.makeKnock(from: own)
        return try await NetworkThread.runAside { knock.run(others, nonce: nonce, within: limit) }
    }

    /// Makes a link of WireGuard for a moment.
    public func encryptionObstacle() async throws -> Reason? { try await engine.encryptionObstacle() }

    public func handshakes() async throws -> [NodeID: Timestamp] { try await engine.handshakes() }

    public func addresses() async throws -> [TaskID: IPv4Address] { try await engine.addresses() }

    /// Writes what differs from the last table; everything, still in one transaction, the first time and when the
    /// differences are refused. Right after it, before any later call is served, UDP flows to endpoints that left are cut.
    /// TCP connections are not, unless the endpoint never answered: then the client's next try comes to another.
    ///
    /// Without an endpoint TCP is reset and UDP answered with an ICMP error at once; a program of the node itself that
    /// sends a datagram to such a VIP gets EPERM.
    ///
    /// An endpoint past the 1000th of a service gets no connections. A port two services publish goes to the one with
    /// the lower VIP and is returned for the other. The web proxy sends nothing more by connections that it has kept.
    public func program(_ table: BalancingTable) async throws -> [PublishedPort] {
        let refused = try await engine.program(table)
        await proxyRest.follow(table.services)
        return refused
    }

    public func twins() async -> IPv6Twins? { await engine.twins() }

    /// By an HAProxy of the node, whose connections to services are balanced like all others.
    public func serve(_ table: WebTable) async throws -> [WebObstacle] {
        proxyRest.know(table.targets, isInForce: false)
        let obstacles = try await webProxy.serve(table)
        proxyRest.know(table.targets, isInForce: true)
        await engine.open(await webProxy.published)
        proxyRequests.know(table.targets)
        return obstacles
    }

    public func openPublicDNS(_ isOpen: Bool) async { await engine.openPublicDNS(isOpen) }

    public func webTraffic() async -> [WebTraffic] { await webProxy.traffic() }

    public func webRoutesAsked() async -> [WebAddress] { await webProxy.asked() }

    /// As the kernel and the relay for IPv6 have counted it. Nothing while the kernel cannot be asked.
    public func portTraffic() async -> [PortTraffic] { (try? await engine.portTraffic()) ?? [] }

    public func connected(among addresses: [IPv4Address]) async throws -> [IPv4Address] {
        try await engine.connected(among: addresses)
    }

    /// The refused calls of all containers, and the tracked connections that `sources` opened.
    package func calls(from sources: Set<IPv4Address>, includingAnswered: Bool) async throws -> [ContainerCalls] {
        try await engine.calls(from: sources, includingAnswered: includingAnswered)
    }

    public func webRequests(now: Timestamp) async -> [WebRequest] {
        await proxyRequests.next(now: now)
    }

    /// Ports that cannot be tried (no descriptors left, no privilege) count as in use.
    public func portsInUse(_ ports: [PublishedPort]) async -> [PublishedPort] {
        do { return try await engine.portsInUse(ports) } catch { return ports }
    }

    /// Compares the node's network with the kernel's where the kernel says that something changed, all of it twice a
    /// minute, and puts back what is missing. Docker (`DOCKER-USER`), ufw and firewalld are asked to let through what
    /// containers need and what is published; rules that nobody keeps are named and left alone.
    public func tend() async throws -> NetworkCare {
        let look = try await engine.look()
        var care = NetworkCare(restored: look.done, obstacles: look.reasons)
        guard let situation = look.situation else { return care }
        let report = try await hostFirewall.look(situation, anew: look.rulesChanged) { [engine] in
            try await engine.close($0)
        }
        care.opened = report.done
        care.obstacles += report.reasons
        return care
    }

    /// On threads of their own: other calls go on.
    public func tryTraffic(within limit: Duration) async throws -> TrafficTrial {
        var probe = try await engine.makeTrafficProbe()
        if let gateway = probe.gateway, !probe.containers.isEmpty {
            probe.gatewayAnswers = try await hostFirewall.reaches(gateway, within: limit)
        }
        return try await NetworkThread.runAside { [probe] in probe.run(within: limit) }
    }

    /// Takes back what Docker, ufw and firewalld were asked to let through, also where they do not run now.
    /// - Returns: what was done, as commands.
    public func withdraw() async throws -> [String] { try await hostFirewall.withdraw(everywhere: true) }

    /// Containers lose their network too.
    public func tearDown() async throws {
        await webProxy.stop()
        _ = try await hostFirewall.withdraw(everywhere: false)
        try await engine.tearDown()
    }
}
