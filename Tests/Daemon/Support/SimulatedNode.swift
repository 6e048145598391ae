// SPDX-License-Identifier: Apache-2.0
import APIModel
import Logging
import Model
import Programs
import ServiceLifecycle
import Store
import TestSupport

@testable import Alerts
@testable import Backend
@testable import Daemon
@testable import DaemonSupport
@testable import HTTPAPI
@testable import NodeAgent
@testable import Replication
@testable import SimulatedEffects

/// A real node inside the test process: its log, state, core and backend, with the simulated runtime, network and volumes.
struct SimulatedNode: Sendable {
    let backend: NodeBackend
    let features: Features
    let runtime: SimulatedRuntime
    /// Removed when the node has stopped.
    let directory: TemporaryDirectory

    /// How a test wants its node.
    struct Options: Sendable {
        var name = "n1"
        /// A list of peers. The body then starts without waiting for a leader.
        var peersFile: String?
        /// Services and controllers that must not run, so that the state they would change stays as it is.
        var omitted: [any Sendable.Type] = []
        var configure: @Sendable (inout DaemonConfiguration) -> Void = { _ in }
    }

    /// Tests start their own API servers. `CertificateReload` and `MemoryTrimmer` act on the whole process, and the alerts of
    /// `AlertWatcher` and `DiskWatcher` depend on the host and on how long a test takes.
    fileprivate static let neverStarted: [any Sendable.Type] = [
        APIServer.self, TLSListener.self, CertificateReload.self, MemoryTrimmer.self, AlertWatcher.self,
        DiskWatcher.self,
    ]

    /// Each node has threads and a preallocated log, and all tests of a run start at the same time.
    fileprivate static let slots = FairSlots(of: "nodes", slots: 4, perShare: 4)
    /// The second node of a cluster must not wait for a slot that the first one holds.
    @TaskLocal fileprivate static var holdsSlot = false

    static let quiet = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
}

/// Runs a node while `body` runs, then stops it and removes its files, also when `body` throws.
func withSimulatedNode(
    _ options: SimulatedNode.Options = SimulatedNode.Options(), _ body: @Sendable (SimulatedNode) async throws -> Void
) async throws {
    guard !SimulatedNode.holdsSlot else { return try await runNode(options, body) }
    try await SimulatedNode.slots.withSlot(for: "tests", within: nil) {
        try await SimulatedNode.$holdsSlot.withValue(true) { try await runNode(options, body) }
    }
}

private func runNode(_ options: SimulatedNode.Options, _ body: @Sendable (SimulatedNode) async throws -> Void)
    async throws
{
    let directory = try TemporaryDirectory("node")
    defer { directory.remove() }
    // With ranges on loopback, a request to a service reaches the test's own server. The first service gets 127.0.0.1.
    var configuration = DaemonConfiguration(
        dataDirectory: directory.file("data"), socketPath: directory.file("node.sock"), runtime: .simulated,
        snapshotInterval: nil, minHealthy: .zero, containerSubnet: IPv4Subnet("127.1.0.0/16"),
        virtualSubnet: IPv4Subnet("127.0.0.0/24"))
    options.configure(&configuration)
    let log = SimulatedNode.quiet
    let peers = try options.peersFile.map { try PeerConfiguration.load(path: $0, nodeName: options.name) }
    let identity = try NodeIdentity(dataDirectory: configuration.dataDirectory, name: options.name, peers: peers)
    let effects = try await NodeEffects.start(configuration, nodeName: identity.name, log)
    guard let runtime = effects.effects.runtime as? SimulatedRuntime else {
        throw TestFailure("the runtime is not simulated")
    }
    let (state, core) = try await DaemonMain.openCore(configuration, identity, peers, log)
    defer { core.stop() }
    let services = try await Services(
        configuration, peers, identity, state, core, effects, log: log)
    try await services.assemble { assembly in
        let started = assembly.runnable(without: SimulatedNode.neverStarted + options.omitted)
        let node = SimulatedNode(
            backend: assembly.backend, features: assembly.features, runtime: runtime, directory: directory)
        try await withServices(started.map { .init(service: $0) }) { _ in
            if peers == nil { try await node.waitUntilReady() }
            // Only the test's own calls of the backend get this authority: the services and servers set theirs.
            try await Authority.duty("test").perform { try await body(node) }
        }
    }
}

/// Runs services while `body` runs, then shuts them down gracefully. Installs no signal handlers.
func withServices(
    _ services: [ServiceGroupConfiguration.ServiceConfiguration], _ body: (ServiceGroup) async throws -> Void
) async throws {
    let group = ServiceGroup(configuration: ServiceGroupConfiguration(services: services, logger: SimulatedNode.quiet))
    async let running: Void = group.run()
    var failure: (any Error)?
    do { try await body(group) } catch { failure = error }
    await group.triggerGracefulShutdown()
    // A service that failed is the likely cause of the body's failure.
    try await running
    if let failure { throw failure }
}

extension SimulatedNode {
    /// Waits until the node has registered itself and accepts every command.
    func waitUntilReady() async throws {
        try await eventually("the node is ready", every: .milliseconds(5)) { () -> Bool in
            guard await backend.isReady() else { return false }
            let (level, nodes) = try await backend.state.read { (try $0.meta().level, try $0.nodes()) }
            guard !nodes.isEmpty else { throw GiveUp("the node is ready before it has registered itself") }
            return level == .newest
        }
    }
}
