// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Alerts
internal import AppManagement
internal import Backend
internal import Builds
internal import ClusterAdmin
internal import FeatureAPI
internal import HTTPAPI
internal import Images
internal import Logging
internal import Logs
internal import Model
internal import ModelWeights
internal import NodeAgent
internal import NodeMetrics
internal import Replication
internal import Secrets
internal import Sessions
internal import SimulatedEffects
internal import Store
internal import Telemetry
internal import VolumeData
internal import WebRouting

/// The parts of a node that its features share.
struct NodeParts {
    let node: Services
    let addresses: AddressPlan
    let network: NodeNetwork
    let history: MetricStore
    let webObstacles: WebObstacles
    let requests: RequestLog
    let logs: LocalLogs
    let jobProgress: LocalJobProgress
    let restorer: VolumeRestorer
    let volumes: NodeVolumes
    let disk: NodeDisk
    let sessions: ServedSessions = ServedSessions()
    let identities: TaskIdentities
    let docker: DockerWiring
    /// Nil for a node that is alone.
    let peers: Peers?
    let lone: LoneAuthority?
    let agent: Agent
    let publisher: Publisher
    let release: EndpointRelease
    let notifier: Notifier
    let metrics: APIMetrics = APIMetrics()
    let logTargetDesk: LogTargetDesk
    let backend: NodeBackend
    let features: Features
    let builder: Builder
    let routes: RouteTable

    var id: NodeID { node.identity.id }
    var state: StateMachine { node.state }
    var core: CoreOwner { node.core }
    var calls: NodeCalls { backend.calls }
    var seal: ClusterSeal { backend.seal }
    var effects: Effects { node.effects }
    var dataDirectory: String { node.configuration.dataDirectory }
    var log: Logger { node.log }

    /// Creates the parts in the order in which they need each other, and starts the core.
    init(_ node: Services, files: ClusterFiles, calls: NodeCalls) async throws {
        let (configuration, cluster, identity) = (node.configuration, node.cluster, node.identity)
        let (state, core, effects, log) = (node.state, node.core, node.effects, node.log)
        let directory: String = configuration.dataDirectory
        self.node = node
        addresses = try await AddressPlan(configuration, cluster, identity, state, effects.networking, log)
        try await addresses.checkFixedRanges(effects.networking)
        network = addresses.network(nameServerPort: node.nameServerPort)
        let overlayFault: String? = try await node.prepare(network)
        let networkRepair = NetworkRepair(
            networking: effects.networking, names: effects.names, address: cluster?.listen.host,
            mappedFrom: identity.joined.flatMap { $0.mappedTo == nil ? nil : $0.advertise },
            isSimulated: effects.names is SimulatedNames, log: log)
        history = MetricStore(dataDirectory: directory, log: log)
        webObstacles = WebObstacles(ports: configuration.webPorts)
        requests = RequestLog(dataDirectory: directory)
        logs = LocalLogs(own: identity.id, state: state, runtime: effects.runtime, requests: requests)
        restorer = VolumeRestorer(
            node: identity.id, core: core, runtime: effects.runtime, volumes: effects.volumes, log: log)
        volumes = NodeVolumes(
            calls: calls, runtime: effects.runtime, volumes: effects.volumes, restorer: restorer,
            freezer: node.standbyHost, log: log)
        disk = NodeDisk(own: identity.id, state: state, runtime: effects.runtime, volumes: effects.volumes, log: log)
        let seal = ClusterSeal(
            own: identity.id, state: state, files: files, calls: calls, makesKey: cluster?.isFixed ?? true, log: log)
        identities = try TaskIdentities(dataDirectory: directory, node: identity.id, state: state)
        jobProgress = LocalJobProgress(logs: logs, filter: { await seal.filter(for: $0) })
        let helpers = CredentialPrograms(configuration.registries, dataDirectory: directory)
        let logins = RegistryLogins(seal: seal, helpers: helpers)
        docker = DockerWiring(configuration)
        effects.runtime.useLogins { [docker] registry, refused in
            if let sent = docker.logins.find(registry) { return sent }
            return try await logins.find(registry, refused: refused)
        }
        peers = try await node.connectPeers(
            calls, sessions, files, network, addresses.endpoint, overlayFault: overlayFault)
        lone = try await node.loneAuthority()
        (agent, publisher, release) = node.startCore(
            peers, GivenFiles(seal: seal, identities: identities), docker.sockets, webObstacles)
        notifier = Notifier(state: state, seal: seal, log: log)
        logTargetDesk = LogTargetDesk(node: identity.id, state: state, seal: seal, traces: metrics.traces)
        backend = NodeBackend(
            state: state, core: core, effects: effects, networkRepair: networkRepair,
            identity: identity, members: Members(cluster, peers?.transport),
            membership: node.membership(peers, lone, addresses.endpoint), webPorts: configuration.webPorts,
            calls: calls, images: node.images, seal: seal, acts: ActRecorder(core: core, state: state, log: log),
            grants: .withIssuers(), listDirectory: calls.listDirectory, registries: configuration.registries, log: log)
        let standbyReports = StandbyReports()
        let status = NodeStatus(backend, publisher: publisher, webObstacles: webObstacles)
        let webRoutes = WebRoutes(backend, obstacles: webObstacles)
        let appLogs = AppLogs(backend, local: logs)
        let diagnoses = Diagnoses(backend, webRoutes: webRoutes)
        features = Features(
            volumes: ClusterVolumes(backend, local: volumes, standbys: standbyReports),
            transfers: VolumeTransfers(backend, local: volumes),
            standbyReports: standbyReports,
            hubRefresher: HubRefresher(backend),
            history: MetricHistory(calls: calls, store: history),
            gauges: NodeGauges(backend, history: history, standbys: standbyReports),
            logTargets: LogTargets(backend, desk: logTargetDesk),
            notifyTargets: NotifyTargets(backend, notifier: notifier),
            status: status,
            webRoutes: webRoutes,
            logs: appLogs,
            jobs: JobReports(backend, logs: appLogs, local: jobProgress),
            operations: Operations(
                backend, webRoutes: webRoutes, diagnoses: diagnoses, minHealthy: configuration.minHealthy),
            diagnoses: diagnoses,
            why: Why(backend, diagnoses: diagnoses),
            checkup: ClusterCheckup(backend, diagnoses: diagnoses, status: status),
            pageListener: PageListener(dataDirectory: directory, metrics: metrics, log: log))
        builder = Builder(backend: backend, configuration: configuration)
        routes = RouteTable.all(backend, features, version: .thisProgram, builder: builder)
    }
}
