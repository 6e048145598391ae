// SPDX-License-Identifier: Apache-2.0
internal import AppManagement
internal import Backend
internal import ClusterMembership
internal import Control
internal import DaemonSupport
internal import HTTPAPI
internal import Images
internal import Logging
internal import Model
internal import NodeAgent
internal import Replication
internal import ServiceLifecycle
internal import Standby
internal import Store
internal import VolumeData

/// Wiring only: makes the parts of a node in the order in which they need one another, and runs them as services.
struct Services {
    let configuration: DaemonConfiguration
    /// Nil for a node that is alone.
    let cluster: PeerConfiguration?
    let identity: NodeIdentity
    let state: StateMachine
    let core: CoreOwner
    let effects: Effects
    /// Through it the runtime finds images of other nodes.
    let images: NodeImages
    /// Nil when there is no name server.
    let nameServerPort: UInt16?
    let log: Logger

    let coreFailure = CoreFailure()
    let restart = NodeRestart()
    let removal = RemovalNotice()
    let standbyHost: StandbyHost

    init(
        _ configuration: DaemonConfiguration, _ cluster: PeerConfiguration?, _ identity: NodeIdentity,
        _ state: StateMachine, _ core: CoreOwner, _ running: NodeEffects,
        log: Logger
    ) async throws {
        self.configuration = configuration
        self.cluster = cluster
        self.identity = identity
        self.state = state
        self.core = core
        var effects = running.effects
        effects.volumes = IdentifiedVolumes(
            base: RenamedVolumes(base: effects.volumes, state: state, node: identity.id), state: state,
            node: identity.id, report: { await VolumeWatcher.report($0, to: core, log: log) })
        standbyHost = StandbyHost(
            node: identity.id, state: state, runtime: effects.runtime, volumes: effects.volumes,
            dataDirectory: configuration.dataDirectory, log: log)
        effects.volumes = standbyHost.volumes(forContainers: false)
        self.effects = effects
        images = running.images
        nameServerPort = try await running.startNameServer()
        self.log = log
    }

    /// The parts of a node, connected to each other. Its services have not started yet.
    struct Assembly {
        let backend: NodeBackend
        let features: Features
        let network: NodeNetwork
        /// In start order.
        let services: [any Service]
        let controllers: [any Controller]

        /// The services, and after them the one that runs the controllers.
        /// - Parameter omitted: types of services and controllers that must not run.
        func runnable(without omitted: [Any.Type] = []) -> [any Service] {
            let services = services.filter { service in !omitted.contains { $0 == type(of: service) } }
            let controllers = controllers.filter { controller in !omitted.contains { $0 == type(of: controller) } }
            return services + [backend.controllers.service(of: controllers)]
        }
    }

    /// Runs the node as the only one in this process: it handles the signals and sets the proxy exceptions.
    /// - Returns: whether the node is to start again.
    func run() async throws -> Bool {
        try await assemble { node in
            ProxyExceptions.keep(node.network)
            let listener = node.features.pageListener
            PageHandover.restore(node.backend, listener, from: configuration.dataDirectory)
            defer {
                if restart.isRequested { PageHandover.save(node.backend, listener, in: configuration.dataDirectory) }
            }
            try await serve(node.runnable())
        }
        return restart.isRequested
    }

    /// Connects the parts of the node, passes them to `body`, and disconnects them when it returns.
    func assemble(_ body: (Assembly) async throws -> Void) async throws {
        let files = ClusterFiles(dataDirectory: configuration.dataDirectory)
        let calls = NodeCalls(own: identity.id, state: state, files: files, log: log)
        let directory: any Service = images.connect(calls, core, effects.runtime)
        defer {
            // The runtime outlives this node.
            effects.runtime.useLogins { _, _ in nil }
            images.disconnect()
            calls.disconnect()
        }
        let parts = try await NodeParts(self, files: files, calls: calls)
        let all: [FeatureParts] = try parts.allFeatures()
        parts.features.diagnoses.register(all.flatMap(\.findings), subjects: all.flatMap(\.subjects))
        let controllers: [any Controller] = all.flatMap(\.controllers) + [parts.alertWatcher(all.flatMap(\.alerts))]
        try await body(
            Assembly(
                backend: parts.backend, features: parts.features, network: parts.network,
                services: all.flatMap(\.services) + [directory], controllers: controllers))
    }

    /// Runs them until one ends or the process is told to stop, then stops them in reverse order.
    private func serve(_ services: [any Service]) async throws {
        // The group's own lines on start and stop repeat what ours say.
        var log = log
        log.logLevel = max(log.logLevel, .warning)
        var group = ServiceGroupConfiguration(
            services: services.map {
                // Without a name, the library describes the service and all its fields by reflection, which is slow.
                .init(
                    service: $0,
                    successTerminationBehavior: $0 is NodeRestart ? .gracefullyShutdownGroup : .cancelGroup,
                    serviceName: "\(type(of: $0))")
            }, gracefulShutdownSignals: [.sigterm, .sigint], logger: log)
        group.maximumGracefulShutdownDuration = .seconds(10)
        try await ServiceGroup(configuration: group).run()
    }
}
