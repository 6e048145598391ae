// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Alerts
internal import AppManagement
internal import Automation
internal import Backend
internal import Builds
internal import ClusterAdmin
internal import ClusterBackups
internal import ClusterDNS
internal import ClusterMembership
internal import Compliance
internal import Control
internal import Controllers
internal import CustomResources
internal import DaemonSupport
internal import Databases
internal import FeatureAPI
internal import Findings
internal import FleetLink
internal import GitSources
internal import HTTPAPI
internal import Images
internal import Logging
internal import Logs
internal import Model
internal import ModelWeights
internal import NIOPosix
internal import NodeAgent
internal import NodeDiscovery
internal import NodeMetrics
internal import NodeUpgrade
internal import OIDCLogin
internal import Orchestrator
internal import Profiler
internal import ProjectDeploys
internal import Raft
internal import Replication
internal import Routes
internal import SecretSources
internal import Secrets
internal import ServiceLifecycle
internal import Sessions
internal import SimulatedEffects
internal import Standby
internal import Store
internal import Telemetry
internal import VolumeData
internal import WebRouting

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

    private let coreFailure = CoreFailure()
    private let restart = NodeRestart()
    private let removal = RemovalNotice()
    private let standbyHost: StandbyHost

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
        let addresses = try await AddressPlan(configuration, cluster, identity, state, effects.networking, log)
        try await addresses.checkFixedRanges(effects.networking)
        let network = addresses.network(nameServerPort: nameServerPort)
        let overlayFault = try await prepare(network)

        let files = ClusterFiles(dataDirectory: configuration.dataDirectory)
        let networkRepair = NetworkRepair(
            networking: effects.networking, names: effects.names, address: cluster?.listen.host,
            mappedFrom: identity.joined.flatMap { $0.mappedTo == nil ? nil : $0.advertise },
            isSimulated: effects.names is SimulatedNames, log: log)
        let history = MetricStore(dataDirectory: configuration.dataDirectory, log: log)
        let webObstacles = WebObstacles(ports: configuration.webPorts)
        let requests = RequestLog(dataDirectory: configuration.dataDirectory)
        let copies = LogCopies(dataDirectory: configuration.dataDirectory)
        let calls = NodeCalls(own: identity.id, state: state, files: files, log: log)
        let logs = LocalLogs(own: identity.id, state: state, runtime: effects.runtime, requests: requests)
        let restorer = VolumeRestorer(
            node: identity.id, core: core, runtime: effects.runtime, volumes: effects.volumes, log: log)
        let volumes = NodeVolumes(
            calls: calls, runtime: effects.runtime, volumes: effects.volumes, restorer: restorer, freezer: standbyHost,
            log: log)
        let weights = WeightsDesk()
        let sessions = ServedSessions()
        images.connect(calls)
        defer {
            images.disconnect()
            calls.disconnect()
        }
        let seal = ClusterSeal(
            own: identity.id, state: state, files: files, calls: calls, makesKey: cluster?.isFixed ?? true, log: log)
        let identities = try TaskIdentities(
            dataDirectory: configuration.dataDirectory, node: identity.id, state: state)
        let jobProgress = LocalJobProgress(logs: logs, filter: { await seal.filter(for: $0) })
        let helpers = CredentialPrograms(configuration.registries, dataDirectory: configuration.dataDirectory)
        let logins = RegistryLogins(seal: seal, helpers: helpers)
        let docker = DockerWiring(configuration)
        effects.runtime.useLogins { registry, refused in
            if let sent = docker.logins.find(registry) { return sent }
            return try await logins.find(registry, refused: refused)
        }
        // The runtime outlives this node.
        defer { effects.runtime.useLogins { _, _ in nil } }

        let peers = try await connectPeers(
            calls, sessions, files, network, addresses.endpoint, overlayFault: overlayFault)
        let lone = try await loneAuthority()
        let (agent, publisher, release) = startCore(
            peers, GivenFiles(seal: seal, identities: identities), docker.sockets, webObstacles)
        let acts = ActRecorder(core: core, state: state, log: log)
        let notifier = Notifier(state: state, seal: seal, log: log)
        let metrics = APIMetrics()
        let logTargetDesk = LogTargetDesk(node: identity.id, state: state, seal: seal, traces: metrics.traces)
        let pageListener = PageListener(
            dataDirectory: configuration.dataDirectory, metrics: metrics, log: log)
        let backend = NodeBackend(
            state: state, core: core, effects: effects, networkRepair: networkRepair,
            identity: identity, members: Members(cluster, peers?.transport),
            membership: membership(peers, lone, addresses.endpoint),
            webPorts: configuration.webPorts, calls: calls, seal: seal, acts: acts,
            grants: .withIssuers(), listDirectory: calls.listDirectory, registries: configuration.registries, log: log)
        let standbyReports = StandbyReports()
        let status = NodeStatus(backend, publisher: publisher, webObstacles: webObstacles)
        let webRoutes = WebRoutes(backend, obstacles: webObstacles)
        let appLogs = AppLogs(backend, local: logs)
        let diagnoses = Diagnoses(
            backend, webRoutes: webRoutes,
            features: [
                .databases, .restores, .failovers, SourceReports.findings, DeclarationRoutes.findings,
                standbyReports.findings, .sharedWrites,
            ])
        let features = Features(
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
            why: Why(
                backend, diagnoses: diagnoses,
                sources: [WhySubject.databases, WhySubject.resources, WhySubject.gitSources]),
            checkup: ClusterCheckup(backend, diagnoses: diagnoses, status: status),
            pageListener: pageListener)
        let builder = Builder(backend: backend, configuration: configuration)
        let routes = RouteTable.all(backend, features, version: Self.version, builder: builder)
        pageListener.serve(routes, node: backend)
        let disk = NodeDisk(
            own: identity.id, state: state, runtime: effects.runtime, volumes: effects.volumes, log: log)

        ClusterKeyCall.register(with: calls)
        SealCall.register(with: calls)
        HelmRoutes.register(backend)
        ProjectRoutes.register(backend)
        backend.register(DeclarationCheck())
        backend.register(UpdateCheck())
        SessionCall.register(with: calls, runtime: effects.runtime, sessions: sessions)
        SessionRelay(backend, sessions: features.sessions).register(served: sessions)
        builder.register(sessions: sessions)
        LogCall.register(with: calls, logs: logs, progress: jobProgress, copies: copies)
        LogTargetCall.register(with: calls, desk: logTargetDesk)
        TaskCall.register(with: calls, runtime: effects.runtime, seal: seal)
        NetworkCall.register(with: calls, networking: effects.networking, names: effects.names, repair: networkRepair)
        JoinCall.register(with: calls, networking: effects.networking, own: addresses.endpoint)
        EncryptionCall.register(with: calls, networking: effects.networking, follower: peers?.follower)
        AddressCall.register(with: calls, transport: peers?.transport)
        ImageCall.register(with: calls, runtime: effects.runtime, disk: disk)
        VolumeCall.register(with: calls, local: volumes, sessions: sessions)
        ModelCall.register(with: calls, volumes: effects.volumes, desk: weights, sessions: sessions)
        WebCall.register(with: calls, networking: effects.networking, obstacles: webObstacles)
        ReleaseCall.register(with: backend, publisher: publisher, web: webObstacles)
        NodeObserver(backend, requests: requests, publisher: publisher, webObstacles: webObstacles).register()
        MetricsCall.register(with: calls, store: history)
        ProfileRoutes.register(backend)
        ClusterRestoreRoutes.register(backend)
        backend.controllers.register(with: calls)
        metrics.include { [runner = backend.controllers] in runner.metricsText }
        let upgrades = UpgradeAgent(
            backend: backend, dataDirectory: configuration.dataDirectory, minHealthy: configuration.minHealthy,
            stopNode: { [restart] in restart.request() })
        upgrades.register()
        let declarations = DeclarationController(backend: backend)
        DeclarationController.registerReleaseCheck(with: backend)
        let standbys: StandbyService = StandbyService(host: standbyHost, backend: backend)
        standbys.register(sessions, reports: standbyReports)
        let fleet = LinkController(backend: backend, history: features.history, routes: routes, metrics: metrics)
        fleet.register()
        let databases = DatabaseOperator(
            backend: backend, volumes: features.volumes, dataDirectory: configuration.dataDirectory)

        // Only the leader runs these.
        var controllers: [any Controller] = [
            LevelRaiser(core: core, state: state, log: log),
            CanaryWatcher(backend: backend, logs: appLogs, log: log),
            SecretRefresher(backend: backend),
            UpdateController(backend: backend),
            VerticalAutoscaler(backend: backend, history: features.history),
            DomainRecordWatcher(core: core, state: state),
            CertificateKeeper(core: core, state: state, seal: seal, log: log) {
                try await ZoneCall.waitForServers(backend)
            },
            AlertWatcher(
                node: identity.id, core: core, state: state, duties: peers?.duties, notifier: notifier,
                calls: calls, examine: { try await diagnoses.findings(forAlertsOf: $0, in: $1) },
                sources: [
                    { _, _ in try await databases.alerts() },
                    { try await fleet.alerts(known: $0, now: $1) },
                    { _, _ in try await standbys.alerts() },
                    { _, _ in try await ClusterBackupService(backend).alerts() },
                    { try await declarations.alerts(known: $0, now: $1) },
                    { [state] _, now in try await SecretRefresher.alerts(state, now: now) },
                    { [state] _, now in try await SourceReports.alerts(state, now: now) },
                    { [state] _, now in try await state.read { try UpdateAlerts.all(in: $0, now: now) } },
                    { _, now in try await ScanSchedule.alerts(backend, now: now) },
                    AlertWatcher.paced { _, _ in try await GrantReports(backend).grantAlerts() },
                ], isExempt: { try RestoreAlerts.isExempt($0, in: $1) }),
            JobMessenger(core: core, state: state, notifier: notifier),
            ResourceCollector(backend: backend),
            DeployTracer(desk: logTargetDesk),
            HubSync(backend: backend, refresher: features.hubRefresher, metrics: metrics),
            ModelWatcher(backend: backend),
            WeightsUseRecorder(backend: backend),
            SessionKeeper(backend: backend),
            GrantSweeper(backend: backend),
            ScanSchedule(backend: backend),
            AuditShipping(backend: backend, desk: logTargetDesk),
            Autoscaler(backend: backend, history: features.history, log: log),
            RestoreController(backend: backend, webRoutes: features.webRoutes),
            RestoreCopier(backend: backend, transfers: features.transfers),
            VolumeMoveController(core: core, log: log),
            StandbyController(core: core),
            databases,
            databases.toolsUpdate,
        ]
        if peers?.duties != nil {
            controllers += [
                AuthorityRotation(core: core, log: log), FormerMembers(core: core, log: log), EncryptionSwitch(backend),
            ]
        }

        var services: [any Service] = peers.map { [$0.transport] } ?? []
        services += [
            publisher, networkRepair, release, agent, coreFailure, restart, bootstrap(addresses), acts,
            socketServer(routes, backend, metrics), CertificateReload(transport: peers?.transport, log: log),
            MemoryTrimmer(state: state, log: log),
            DiskCleaner(disk: disk, sourceCaches: SourceCaches.names(in:)), pageListener,
            DiskWatcher(node: identity.id, core: core, disk: disk, log: log),
            upgrades, upgrades.coordinator,
            VolumeMover(
                node: identity.id, core: core, state: state,
                stream: VolumeStream(local: volumes),
                volumes: effects.volumes, log: log),
            restorer,
            VolumePauses(backend),
            VolumeWatcher(node: identity.id, core: core, volumes: effects.volumes, log: log),
            VolumeBackupMaker(
                node: identity.id, core: core, state: state, runtime: effects.runtime, volumes: effects.volumes,
                places: BackupPlaces(seal: seal), snapshots: volumes.snapshots, log: log,
                permit: { try await backend.permit(running: CoreWork($0.volume, .backup($0.rule))) }),
            WeightsKeeper(
                node: identity.id, core: core, state: state, seal: seal, calls: calls, volumes: effects.volumes,
                desk: weights, log: log),
            HubRenewer(catalogue: HubCatalogue(beside: state), log: log),
            JobTimer(backend: backend, metrics: metrics),
            WebPublisher(
                node: identity.id, core: core, state: state, networking: effects.networking, seal: seal,
                obstacles: webObstacles, log: log),
            RequestLogger(
                node: identity.id, core: core, networking: effects.networking, requests: requests,
                traces: metrics.traces, log: log),
            WebWaker(backend: backend, log: log),
            CoreService(
                core: core, transport: peers?.transport, compareInterval: configuration.compareInterval,
                snapshotInterval: configuration.snapshotInterval),
        ]
        if let runtime = effects.runtime as? any TaskCounting {
            services.append(
                MetricsSampler(
                    own: identity.id, state: state, core: core, runtime: runtime, networking: effects.networking,
                    names: effects.names, api: metrics, store: history))
        }
        controllers.append(declarations)
        controllers += ClusterBackupService(backend).controllers(transfers: features.transfers)
        if let keeper = LimitKeeper(backend: backend) { services.append(keeper) }
        services.append(standbys)
        services.append(
            ProxiedAPI(backend, routes: routes, metrics: metrics, dataDirectory: configuration.dataDirectory))
        services += try containerServices(routes, backend, metrics, identities)
        services += try docker.services(backend, routes, metrics, builder, appLogs)
        if let runtime = effects.runtime as? any DeviceFinding {
            services.append(DeviceWatcher(node: identity.id, core: core, state: state, runtime: runtime, log: log))
        }
        if let runtime = effects.runtime as? any LogPaging {
            services.append(
                LogShipping(
                    desk: logTargetDesk, proposals: core.proposals, runtime: runtime,
                    dataDirectory: configuration.dataDirectory, log: log))
        }
        if let runtime = effects.runtime as? any LogTailing {
            services.append(LogCopying(core: core, calls: calls, runtime: runtime, copies: copies, log: log))
        }
        let sources = SourceController(
            backend: backend, routes: routes, metrics: metrics, builder: builder,
            rollout: CommitRollout(backend, operations: features.operations, logs: appLogs),
            dataDirectory: configuration.dataDirectory)
        controllers.append(sources)
        services.append(SourceCleaner(controller: sources, disk: disk))
        if peers != nil, !(effects.runtime is SimulatedRuntime) {
            services.append(ImageReplicator(disk: disk, calls: calls, proposals: core.proposals))
            services.append(ImagePrefetcher(disk: disk, proposals: core.proposals))
        }
        services.append(DiscoveryService(backend: backend))
        let zone = ZoneServer(backend, obstacles: webObstacles)
        zone.register()
        services.append(zone)
        controllers.append(fleet)
        if let lone { services.append(lone) }
        if let certificates = peers?.transport.certificates ?? lone?.certificates {
            services += tlsServers(routes, backend, metrics, certificates)
        }
        services += peerServices(peers, calls)
        services.append(
            AddressRecorder(
                identity: identity, own: addresses.endpoint, core: core, state: state, calls: calls,
                networking: effects.networking, log: log))
        try await body(
            Assembly(
                backend: backend, features: features, network: network, services: services, controllers: controllers))
    }

    /// Another program may have the overlay's port. Only the cluster can choose another one, and this node hears of that only if
    /// it starts: until then it runs without reaching the others' containers.
    /// - Returns: why there is no overlay; nil when all is there.
    private func prepare(_ network: NodeNetwork) async throws -> String? {
        do { try await effects.networking.prepare(network) } catch {
            guard network.overlay != nil else { throw error }
            var alone = network
            alone.overlay = nil
            try await effects.networking.prepare(alone)
            let reason = reason(for: error)
            log.error(
                "cannot reach containers on other nodes",
                metadata: ["reason": "\(reason.message)", "hint": "\(reason.hint ?? "this is retried automatically")"])
            return reason.message
        }
        return nil
    }

    // MARK: - Other nodes

    /// What a node has because there are others.
    private struct Peers {
        let transport: PeerTransport
        /// Nil in a cluster that is a list of peers: nodes neither come nor go there.
        let duties: LeaderDuties?
        let follower: NodeFollower?
    }

    /// - Returns: nil for a node that is alone.
    private func connectPeers(
        _ calls: NodeCalls, _ sessions: ServedSessions, _ files: ClusterFiles, _ network: NodeNetwork,
        _ endpoint: NodeEndpoint?, overlayFault: String?
    ) async throws -> Peers? {
        guard let cluster else { return nil }
        guard !cluster.isFixed else {
            let transport = try await connectTransport(cluster, nil, nil, calls, sessions)
            return Peers(transport: transport, duties: nil, follower: nil)
        }
        let readmission = Readmission(
            clusterID: identity.clusterID, own: identity.id, name: identity.name, state: state, files: files, log: log)
        try files.settle()
        try await readmission.renewIfExpired()
        let duties = LeaderDuties(clusterID: identity.clusterID, core: core, state: state, calls: calls, log: log)
        let transport = try await connectTransport(cluster, endpoint, duties, calls, sessions)
        let follower = NodeFollower(
            cluster: cluster, own: identity.id, core: core, state: state, transport: transport,
            networking: effects.networking, network: network, overlayFault: overlayFault, duties: duties, calls: calls,
            readmission: readmission,
            files: files, log: log)
        try await follower.loadPeers()
        return Peers(transport: transport, duties: duties, follower: follower)
    }

    /// How this member reaches the others and is reached.
    private func connectTransport(
        _ cluster: PeerConfiguration, _ endpoint: NodeEndpoint?, _ duties: LeaderDuties?, _ calls: NodeCalls,
        _ sessions: ServedSessions
    ) async throws -> PeerTransport {
        let incarnations = try KnownIncarnations(dataDirectory: configuration.dataDirectory)
        let others = cluster.members.filter { $0.id != cluster.own.id }
        let transport = PeerTransport(
            listen: cluster.listen, otherHosts: endpoint?.local.dropFirst().map(\.description) ?? [],
            directory: PeerDirectory(
                clusterID: cluster.clusterID, own: cluster.own, incarnation: incarnations.own, peers: others,
                announcesAddress: !cluster.isFixed),
            certificates: try await PeerCertificates.load(cluster.files, name: cluster.own.name),
            incarnations: incarnations, group: MultiThreadedEventLoopGroup.singleton,
            events: PeerEvents(
                messages: { [core] in core.consensus.receive($0) },
                disconnected: { [core] in core.consensus.put(.unreachable($0)) },
                refused: { [removal] in if $1 == .removed { removal.learn() } },
                request: { [core, images, effects, log] member, request in
                    await core.answer(
                        request, from: member, call: { await duties?.answer($0, from: member) ?? [] },
                        node: { await calls.answer($0, from: member) },
                        blob: { await images.answer($0, from: member, effects.runtime) },
                        session: { await sessions.answer($0, from: member, log: log) }) ?? []
                },
                snapshot: { [core] in try await core.transfers.receive(from: $0, $1) }),
            log: log)
        core.connect(transport)
        calls.connect(transport)
        return transport
    }

    // MARK: - This node

    /// Carries out what the core decides about this node, and tells it what came of that.
    private func startCore(
        _ peers: Peers?, _ files: GivenFiles, _ sockets: any SocketProvider, _ web: WebObstacles
    ) -> (agent: Agent, publisher: Publisher, release: EndpointRelease) {
        let (core, coreFailure) = (core, coreFailure)
        let (duties, follower) = (peers?.duties, peers?.follower)
        var gated: Effects = effects
        gated.volumes = standbyHost.volumes(forContainers: true)
        let publisher = Publisher(
            networking: effects.networking, names: effects.names, log: log,
            proxied: { web.addresses(inUseBefore: $0) },
            hasSharedIPv6: { follower?.hasSharedIPv6 ?? true },
            done: { index in
                core.programmed(index)
                follower?.isInForce(index)
            })
        let agent = Agent(
            effects: gated, files: files, sockets: sockets, publisher: publisher, log: log,
            report: { core.observed($0) })
        follower?.onSharedIPv6 { publisher.refresh() }
        let release = EndpointRelease(duties: duties, log: log, released: { core.released($0) })
        core.start(
            CoreOwner.Sinks(
                perform: { agent.perform($0) },
                publish: { publisher.publish($0, $1) },
                inForce: {
                    publisher.confirm($0)
                    follower?.isInForce($0)
                }, release: { release.want($0) },
                nodes: {
                    duties?.nodesChanged()
                    follower?.nodesChanged()
                },
                fail: { coreFailure.report($0) }))
        return (agent, publisher, release)
    }

    /// Nil in a cluster, and where nobody asked for the API over TLS.
    private func loneAuthority() async throws -> LoneAuthority? {
        guard cluster == nil else {
            try LoneAuthority.remove(from: configuration.dataDirectory)
            return nil
        }
        guard configuration.listen != nil else { return nil }
        return try await LoneAuthority(identity, dataDirectory: configuration.dataDirectory, log: log)
    }

    private func membership(_ peers: Peers?, _ lone: LoneAuthority?, _ endpoint: NodeEndpoint?) -> NodeMembership {
        NodeMembership(
            dataDirectory: configuration.dataDirectory, cluster: cluster, duties: peers?.duties,
            isRemoved: { [removal] in removal.isKnown },
            overlayCondition: { [follower = peers?.follower] in follower?.condition },
            restart: { [restart] in restart.request() }, listen: configuration.listen, loneAuthority: lone?.authority,
            configuredAddress: configuration.advertise?.description, endpoint: endpoint)
    }

    private func bootstrap(_ addresses: AddressPlan) -> Bootstrap {
        Bootstrap(
            core: core, state: state, log: log,
            cluster: identity.joined == nil
                ? InitializeCluster(clusterID: identity.clusterID, ranges: addresses.ranges) : nil,
            ranges: addresses.isMoving ? addresses.ranges : nil,
            succession: identity.formerClusterID.map {
                SucceedCluster(clusterID: identity.clusterID, previousClusterID: $0)
            },
            node: NodeRow(ofThisMachine: identity, cluster, subnet: addresses.subnet),
            standalone: cluster == nil ? identity : nil)
    }

    // MARK: - Services

    private static let version: VersionView = .thisProgram

    private func socketServer(_ routes: RouteTable, _ backend: NodeBackend, _ metrics: APIMetrics) -> APIServer {
        APIServer(
            socketPath: configuration.socketPath, dataDirectory: configuration.dataDirectory, routes: routes,
            node: backend, logger: log, metrics: metrics,
            onListening: { [identity] in SystemdNotice.send("READY=1\nSTATUS=node \(identity.name) is running") })
    }

    /// The API for containers that may use it.
    private func containerServices(
        _ routes: RouteTable, _ backend: NodeBackend, _ metrics: APIMetrics, _ identities: TaskIdentities
    ) throws -> [any Service] {
        guard identities.socketPath.utf8.count <= SocketLock.pathBytesMax else {
            log.warning(
                "containers cannot use the API: the data directory path is too long",
                metadata: ["path": "\(identities.socketPath)"])
            return []
        }
        return [
            APIServer(
                socketPath: identities.socketPath, dataDirectory: configuration.dataDirectory, routes: routes,
                node: backend, logger: log, metrics: metrics,
                authentication: .container(identities, RateLimitedLogger(log))),
            try ReplicaSocket.server(backend, dataDirectory: configuration.dataDirectory),
            IdentityRenewer(
                node: identity.id, state: state, proposals: core.proposals, runtime: effects.runtime,
                identities: identities, log: log),
        ]
    }

    private func tlsServers(
        _ routes: RouteTable, _ backend: NodeBackend, _ metrics: APIMetrics, _ certificates: PeerCertificates
    ) -> [any Service] {
        let hosts: [IPv4Address] = backend.membership.endpoint?.local ?? []
        let own: [PeerAddress] =
            cluster?.api.map { api in hosts.map { PeerAddress(host: "\($0)", port: api.port) } } ?? []
        return ListenAddress.all(asked: configuration.listen, cluster: own).map { address -> any Service in
            TLSListener(
                address: address, dataDirectory: configuration.dataDirectory, routes: routes,
                node: backend, certificates: certificates, eventLoopGroup: MultiThreadedEventLoopGroup.singleton,
                logger: log,
                limits: RequestLimits(), metrics: metrics)
        }
    }

    private func peerServices(_ peers: Peers?, _ calls: NodeCalls) -> [any Service] {
        guard let cluster, let peers else { return [] }
        var services: [any Service] = []
        if let duties = peers.duties { services.append(duties) }
        if let follower = peers.follower { services.append(follower) }
        if !cluster.isFixed {
            services.append(
                AddressKeeper(
                    identity: identity, core: core, state: state, calls: calls, transport: peers.transport, log: log))
            services.append(
                Succession(
                    cluster: cluster, own: identity.id, dataDirectory: configuration.dataDirectory, core: core,
                    state: state, certificates: peers.transport.certificates,
                    restart: { [restart] in restart.request() }, log: log))
        }
        return services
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
