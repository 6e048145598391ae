// SPDX-License-Identifier: Apache-2.0
import APIModel
import Model
import Orchestrator
import Store
import Testing

@testable import Findings

/// App `web`, with a route to its port 3000, calls app `ledger`. Both have run for ten minutes.
private struct Scene {
    typealias Listener = NetworkObservation.Listener

    var ground: Ground
    var network = NetworkObservation()
    var log: [String] = []
    var visibleNamespace: String?
    let web: TaskRow
    let ledger: TaskRow

    init(environment: [String: String] = [:], ports: [PortSpec] = [], ledgerNamespace: String = "default") throws {
        var ground = try Ground(nodes: 2)
        for number in 1...2 {
            var node = Ground.node(number)
            node.version = BuildInfo.version
            try ground.apply(.putNode(node))
        }
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        var tasks: [TaskRow] = []
        for key in [ObjectKey(name: "web"), ObjectKey(namespace: ledgerNamespace, name: "ledger")] {
            var spec = ServiceSpec(name: key.name, image: "x:1")
            if key.name == "web" { (spec.environment, spec.ports) = (environment, ports) }
            try ground.deploy(key, [spec])
            _ = try ground.settle(key)
            var task = try #require(try ground.state.read { try $0.tasks(app: key) }.first)
            task.status.pid = 100
            try ground.apply(.recordTasks(RecordTasks(reports: [TaskReport(task: task.id, status: task.status)])))
            tasks.append(task)
        }
        let route = WebRouteSpec(app: "web", port: 3000)
        try ground.apply(
            .putWebRoute(PutWebRoute(address: try WebAddress("a.test"), namespace: "default", spec: route)))
        ground.now = ground.now + 600_000
        (self.ground, web, ledger) = (ground, tasks[0], tasks[1])
        listen(web, 3000)
        listen(ledger, 80)
    }

    mutating func listen(_ task: TaskRow, _ port: UInt16, _ scope: Listener.Scope = .reachable) {
        network.sockets[task.id] = .init([Listener(HostPort(port, protocol: .tcp), scope)], connectFailures: 9)
    }

    mutating func call(
        _ address: IPv4Address, _ port: UInt16, _ outcome: NetworkObservation.Calls.Outcome = .refused, count: Int64 = 5
    ) {
        let port = HostPort(port, protocol: .tcp)
        network.calls = [.init(outcome, from: web.address, to: address, port: port, count: count, at: ground.now)]
    }

    mutating func miss(_ name: String) {
        network.misses = [.init(name, by: web.address, isDenied: true, firstAt: ground.now + -9_000, at: ground.now)]
    }

    mutating func answer(_ statuses: [Int], _ fault: WebRequestFault? = nil) throws {
        var requests: [NetworkObservation.Request] = []
        for (place, status) in statuses.enumerated() {
            let at: Timestamp = ground.now + Int64(place - 100)
            requests.append(.init(at: at, status: status, fault: fault, target: 1, app: "web", task: web.id))
        }
        network.requests[try WebAddress("a.test")] = requests
    }

    func findings() throws -> [Finding] {
        var observed = Observations()
        for id in [NodeID("n1"), NodeID("n2")] {
            var node = NodeObservation()
            node.network = network
            if id != web.node { node.network?.requests = [:] }
            // The app repeats its lines.
            node.logs[web.id] = [Int64(-9_000), 0].flatMap { age in
                log.map { TaskLogLine(at: ground.now + age, stream: .stderr, text: $0) }
            }
            observed.nodes[id] = node
        }
        return try ground.state.read { state in
            let facts = try Facts(
                state: state, apps: try AppPicture.all(state, namespace: "default"), observed: observed,
                visibleNamespace: visibleNamespace, now: ground.now)
            return try FindingRules.network.flatMap { try $0(facts) }
        }
    }

    /// Expects a single finding that contains these words.
    func expect(_ code: String, _ words: String, command: String? = nil, at place: SourceLocation = #_sourceLocation)
        throws
    {
        let found: [Finding] = try findings()
        let text: String = found.map { ([$0.message, $0.fix ?? ""] + $0.evidence + $0.log).joined(separator: "\n") }
            .joined()
        let isRight: Bool = found.map(\.code) == [code] && text.contains(words) && found.first?.command == command
        #expect(isRight, "\(found)", sourceLocation: place)
    }

    func expectNothing(at place: SourceLocation = #_sourceLocation) throws {
        let found: [Finding] = try findings()
        #expect(found.isEmpty, "\(found)", sourceLocation: place)
    }
}

@Suite struct NetworkRuleTests {
    private let outside = IPv4Address(value: 192 << 24 | 2 << 8 | 7)

    @Test func `a route's port is compared with the container's sockets`() throws {
        var scene = try Scene()
        try scene.expectNothing()
        scene.listen(scene.web, 80)
        try scene.expect(
            "route_port_unreachable", "listens on port 80", command: "hivemind route create a.test --port 80")
        scene.listen(scene.web, 3000, .loopback)
        try scene.expect("route_port_unreachable", "127.0.0.1")
        scene.listen(scene.web, 3000, .ipv6Only)
        try scene.expect("route_port_unreachable", "only with IPv6")
        scene.network.sockets[scene.web.id] = .init([])
        try scene.expect("route_port_unreachable", "nothing is listening on port 3000")
        scene.ground.now = try #require(scene.web.status.startedAt) + 5_000
        try scene.expectNothing()
    }

    @Test func `an unused published port is a fault only when clients try it`() throws {
        var scene = try Scene(ports: [
            PortSpec(hostPort: 8000, containerPort: 3000), PortSpec(hostPort: 8443, containerPort: 443),
        ])
        try scene.expectNothing()
        scene.network.refusedPorts = [HostPort(8443, protocol: .tcp)]
        try scene.expect("port_unreachable", "the published port 8443")
    }

    @Test func `errors are attributed to the app or the proxy, and end with the next success`() throws {
        var scene = try Scene()
        scene.log = ["ERROR: relation users does not exist", "GET /"]
        for statuses in [[404, 404, 501, 501, 501], [200, 500, 200, 200], [500, 500, 500, 200], [403, 403]] {
            try scene.answer(statuses)
            try scene.expectNothing()
        }
        for statuses in [[500, 500, 500], [200, 500, 200, 500, 200, 500, 200]] {
            try scene.answer(statuses)
            try scene.expect("route_errors", "not the proxy, returned status 500 for 3 of")
            try scene.expect("route_errors", "relation users")
        }
        try scene.answer([504, 504], .appSilent)
        try scene.expect("route_errors", "timeout of 300 s", command: "hivemind route create a.test --timeout 600s")
        scene.log = ["http: TLS handshake error: client sent an HTTP request to an HTTPS server"]
        try scene.answer([400, 400])
        try scene.expect("route_errors", "expects HTTPS")
    }

    @Test func `a server that leaves its clients waiting is reported, but not a long poll`() throws {
        var scene = try Scene()
        scene.network.sockets[scene.web.id]?.listeners[0].unansweredMilliseconds = 20_000
        try scene.expect("server_stalled", "does not answer", command: "hivemind app restart web")
        try scene.answer([200])
        try scene.expectNothing()
        scene.network.sockets[scene.web.id]?.listeners[0].unacceptedMilliseconds = 6_000
        try scene.expect("server_stalled", "does not accept", command: "hivemind app restart web")
    }

    @Test func `a policy is named with its caller, until another one allows the call`() throws {
        var scene = try Scene()
        func allow(_ name: String, _ target: String, _ caller: String) throws {
            let spec = try NetworkPolicySpec(to: target, from: [caller])
            try scene.ground.apply(.putNetworkPolicy(PutNetworkPolicy(policy: ObjectKey(name: name), spec: spec)))
        }
        try allow("books", "ledger", "billing")
        try scene.expectNothing()
        scene.call(scene.ledger.address, 80)
        let words = "policy `books` blocks the calls from `web` to port 80 of `ledger`"
        let create = "hivemind network policy create"
        try scene.expect("call_blocked", words, command: "\(create) web-to-ledger-8fbf5fad --to ledger:80 --from web")
        var reworded: Finding = try #require(try scene.findings().first)
        reworded.message = "blocked"
        #expect(WhySubject("policy", ObjectKey(name: "books"), "").isExplained(by: reworded))
        scene.visibleNamespace = "default"
        try scene.expect("call_blocked", "ask the owner")
        scene.visibleNamespace = nil
        try allow("web-to-ledger", "ledger:80", "web")
        try scene.expectNothing()

        let spec = try EgressPolicySpec(from: "web", to: ["ledger"])
        try scene.ground.apply(.changeEgress(.put(policy: ObjectKey(name: "out"), spec: spec)))
        scene.call(outside, 443)
        try scene.expect(
            "call_blocked", "egress policy `out`",
            command: "\(create) web-out-192-0-2-7-394ae51d --egress --from web --to 192.0.2.7:443")
    }

    @Test func `a refused call is explained by the callee's sockets and state`() throws {
        var scene = try Scene(environment: ["LEDGER": "http://ledger:81/v1", "DB_NAME": "ledger"])
        scene.call(scene.ledger.address, 81, count: 2)
        try scene.expectNothing()
        scene.call(scene.ledger.address, 81)
        try scene.expect(
            "call_refused", "listens on port 80", command: "hivemind app update web --env LEDGER=http://ledger:80/v1")
        scene.listen(scene.ledger, 81, .loopback)
        try scene.expect("call_refused", "loopback")
        scene.listen(scene.ledger, 81)
        try scene.expectNothing()
        try scene.ground.apply(.scaleService(ScaleService(app: scene.ledger.app, service: "ledger", replicas: 0)))
        _ = try scene.ground.settle(scene.ledger.app)
        let key = scene.ledger.app
        let vip = try scene.ground.state.read { try $0.services(of: key) }.first?.vip
        scene.call(try #require(vip), 81)
        try scene.expect("callee_down", "scaled to zero", command: "hivemind app scale ledger 1")
    }

    @Test func `a name is reported when the app needs it, without a secret or a foreign name`() throws {
        var scene = try Scene(environment: ["URL": "pg://me:hunter2@ledger/x"], ledgerNamespace: "money")
        scene.miss("statsd")
        try scene.expectNothing()
        scene.log = ["wget: bad address 'statsd'"]
        try scene.expect("name_not_found", "no app or service in namespace `default`")
        scene.miss("ledger")
        try scene.expect("name_not_found", "use the host name `ledger.money.hive.internal`")
        scene.visibleNamespace = "default"
        try scene.expect("name_not_found", "no app or service")
        scene.call(scene.ledger.address, 81)
        let text = "\(try scene.findings())"
        #expect(!text.contains("money") && !text.contains("hunter2"))

        scene = try Scene(environment: ["DB_HOST": "legder"])
        scene.miss("legder")
        try scene.expect("name_not_found", "closest name", command: "hivemind app update web --env DB_HOST=ledger")
        scene.miss("ledger")
        try scene.expectNothing()
    }

    @Test func `localhost is a fault unless the container serves that port`() throws {
        var scene = try Scene(environment: ["DB_HOST": "localhost"])
        scene.log = ["dial tcp 127.0.0.1:80: connect: connection refused"]
        try scene.expect(
            "localhost_call", "`ledger` serves port 80", command: "hivemind app update web --env DB_HOST=ledger")
        scene.log = ["connect ECONNREFUSED 127.0.0.1:3000"]
        try scene.expectNothing()
        let lines = [
            "at \"localhost\" (127.0.0.1), port 5432 failed", "host='localhost', port=5432", "[::1]:5432: refused",
        ]
        #expect(lines.allSatisfy { LocalhostCall.port(in: $0) == 5432 })
    }

    @Test func `an unanswered call needs a complaint or a broken path`() throws {
        var scene = try Scene()
        scene.call(outside, 5432, .unanswered)
        try scene.expectNothing()
        scene.log = ["connection timed out"]
        try scene.expect("call_unanswered", "port 5432 of 192.0.2.7")
        let reason = Reason(.networkFailed, "blocked", hint: "allow UDP port 4789")
        scene.network.paths = [PathDiagnosis(node: scene.ledger.node, finding: .blockedUDP, reason: reason)]
        scene.network.calls = []
        try scene.expectNothing()
        scene.call(scene.ledger.address, 80, .unanswered)
        try scene.expect("overlay_blocks_calls", "from `web` to `ledger`")
    }
}
