// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import ClusterAdmin
internal import DaemonSupport
internal import FoundationEssentials
internal import HTTPAPI
internal import Model
internal import NIOCore
internal import NIOPosix
internal import NodeAgent
internal import Replication
internal import Store

/// The tests of `GET /api/status/connectivity`. They contact only the nodes of the cluster, and resolve only the name of a
/// configured hub.
struct ConnectivityChecks: Sendable {
    private typealias Test = MonitorConnectivityView.Test

    private static let deadline: Duration = .seconds(2)
    private static let failedLookupsMax: Int64 = 3

    let backend: NodeBackend
    let node: NodeStatus
    /// Callers share the results for a second, so that polling does not load the other nodes.
    private let nodeTests: SharedAnswers<Int, [String: Test]> = SharedAnswers(countMax: 1)
    private let lookups: SharedAnswers<String, Test> = SharedAnswers(countMax: 4)

    func view(_ request: APIRequest) async throws -> MonitorConnectivityView {
        let status: StatusView = try await node.status(visibleIn: request.caller.namespace),
            nodes: [NodeView] = try await Nodes(backend).nodes().items
        var view: MonitorConnectivityView = MonitorConnectivityView(status, nodes, at: Clock.now())
        async let measured: [String: Test] = nodeTests.answer(to: 0) { try await pingNodes() }
        let hub: HubState = await HubState.read(request.api)
        view.controlPlane = hub.view(for: request.caller)
        if hub.isConfigured {
            view.tests["control_plane"] = Test(error: hub.isConnected ? nil : view.controlPlane?.error ?? hub.state)
            view.tests["control_plane"]?.latencyMs = hub.latencyMilliseconds
        }
        view.tests["dns"] = try await dns(hubHost: hub.url.flatMap { URL(string: $0)?.host() })
        let pings: [String: Test] = try await measured
        for (name, test) in pings where view.tests["node/\(name)"]?.status == true { view.tests["node/\(name)"] = test }
        if let leader = status.leader, let test = pings[leader] { view.tests["leader"] = test }
        view.overallStatus = view.tests.values.allSatisfy(\.status) ? .healthy : .degraded
        return view
    }

    /// Sends each node that is not down a request that it answers from memory.
    private func pingNodes() async throws -> [String: Test] {
        let nodes: [NodeRow] = try await backend.nodeRows()
        let tests: [(String, Test)] = await nodes.filter { $0.liveness != .down }.concurrentMap { node in
            let test: Test = await Self.timed(failure: "the node does not respond") {
                _ = try await backend.calls.ask(NetworkCall.obstacles, ofAny: node, deadline: Self.deadline)
            }
            return (node.name, test)
        }
        return Dictionary(keepingFirst: tests)
    }

    /// Without a hub there is no name to resolve, so the test reports how the queries of containers went.
    private func dns(hubHost: String?) async throws -> Test {
        guard let hubHost else {
            let failures: Int64 = backend.effects.names.lookups().failuresInRow
            let error: String = "the host's DNS servers did not answer the last \(failures) queries"
            return Test(error: failures < Self.failedLookupsMax ? nil : error)
        }
        return try await lookups.answer(to: hubHost) {
            await Self.timed(failure: "cannot resolve the host name of the hub") {
                let loop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
                _ = try await withDeadline(.now() + TimeAmount(Self.deadline), drain: .zero, on: loop) {
                    try await NIOThreadPool.singleton.runIfActive {
                        try SocketAddress.makeAddressResolvingHost(hubHost, port: 0)
                    }
                }
            }
        }
    }

    private static func timed(failure: String, _ work: () async throws -> Void) async -> Test {
        let start: ContinuousClock.Instant = ContinuousClock.now
        do { try await work() } catch { return Test(error: failure) }
        var test: Test = Test(error: nil)
        test.latencyMs = ((ContinuousClock.now - start) / Duration.microseconds(1)).rounded() / 1000
        return test
    }
}
