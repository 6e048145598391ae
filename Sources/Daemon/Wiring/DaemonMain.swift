// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import ClusterMembership
public import DaemonSupport
internal import DockerWriting
internal import Glibc
internal import Logging
internal import Model
internal import NodeUpgrade
internal import Orchestrator
internal import Raft
internal import RaftLog
internal import Replication
internal import Store
internal import Workers

/// The daemon's process: it holds the data directory, and runs the node in it.
public enum DaemonMain {
    /// Runs until SIGTERM or SIGINT, or until the node must stop. Containers outlive it.
    ///
    /// A node that founds, joins or leaves a cluster starts again in the same process: whatever it has open belongs to the node
    /// it was. The container runtime keeps running.
    /// - Throws: `DaemonError` and errors of the rooms, each saying what to do.
    public static func run(_ configuration: DaemonConfiguration) async throws {
        try configuration.validate()
        if let text = getenv("HIVEMIND_TEST_SPEEDUP") { Period.speedup = min(max(Int64(atoi(text)), 1), 100) }
        let log = makeLogger(configuration)
        raiseFileLimit()
        umask(0o027)
        // It lasts as long as the process, which may spend minutes in `UpgradeProcess.begin`.
        Task { await Watchdog.run() }
        if UpgradeProcess.isTest { try DirectUpgrade.refuse(dataDirectory: configuration.dataDirectory) }
        try await UpgradeProcess.begin(dataDirectory: configuration.dataDirectory, log: log)
        let lock = try DirectoryLock(configuration.dataDirectory)
        if let path = configuration.dockerSocketPath { try SocketFile.requireFree(path) }
        Watchdog.markRunning(true, in: configuration.dataDirectory)
        TrustedClock.start(dataDirectory: configuration.dataDirectory, log: log)
        let clock = Task { await Pace.tick(.seconds(3)).run { await tickClock(log) } }
        defer { clock.cancel() }
        let effects = EffectsLoader()
        do {
            while try await runNode(configuration, lock, effects, log), !UpgradeProcess.isLeaving {
                log.info("restarting the node")
            }
        } catch {
            await effects.shutdown()
            if UpgradeProcess.isLeaving { UpgradeProcess.leave(log: log) }
            throw error
        }
        if !UpgradeProcess.isLeaving { SystemdNotice.send("STOPPING=1") }
        Watchdog.markRunning(false, in: configuration.dataDirectory)
        await effects.shutdown()
        if UpgradeProcess.isLeaving { UpgradeProcess.leave(log: log) }
        log.info("daemon stopped; containers keep running")
    }

    private static func tickClock(_ log: Logger) async -> Wake {
        await Blocking.run { TrustedClock.tick(log: log) }
        return .onTimer
    }

    /// From the files of the data directory to the end of the node's services.
    /// - Returns: whether the node is to start again.
    private static func runNode(
        _ configuration: DaemonConfiguration, _ lock: DirectoryLock, _ effects: EffectsLoader,
        _ log: Logger
    ) async throws -> Bool {
        try IdentityChange.finish(configuration.dataDirectory)
        try await DirectUpgrade.prepare(NodeDirectory(configuration.dataDirectory, lock: lock), log: log)
        let listed = try configuration.peersFile.map { path in
            try PeerConfiguration.load(path: path, nodeName: configuration.nodeName ?? NodeIdentity.hostName())
        }
        let identity = try NodeIdentity(
            lock, dataDirectory: configuration.dataDirectory, name: configuration.nodeName, peers: listed)
        let cluster = listed ?? PeerConfiguration(identity, dataDirectory: configuration.dataDirectory)
        log.info(
            "daemon starting",
            metadata: [
                "version": "\(BuildInfo.version)", "node": "\(identity.name)", "data": "\(configuration.dataDirectory)",
            ])
        if listed == nil { warnOfNames(configuration.nodeName, identity, log) }
        // containerd takes longest: it starts while the state is opened.
        effects.load { try await NodeEffects.start(configuration, nodeName: identity.name, log) }
        let (state, core) = try await openCore(configuration, identity, cluster, log)
        var restarts: Bool = false
        defer {
            Watchdog.probe(nil)
            core.stop()
            if restarts { close(state, log) }
        }
        if let address = configuration.advertise,
            try await AddressChange(identity, state: state, configuration: configuration).apply(configured: address)
        {
            log.notice("changing the address of this node", metadata: ["address": "\(address)"])
            restarts = true
            return restarts
        }
        restarts = try await Services(
            configuration, cluster, identity, state, core, try await effects.value(), log: log
        ).run()
        return restarts
    }

    /// The next start may replace the state's file.
    private static func close(_ state: StateMachine, _ log: Logger) {
        do { try state.close() } catch {
            log.warning("cannot close the cluster state", metadata: ["error": "\(error)"])
        }
    }

    private static func warnOfNames(_ wanted: String?, _ identity: NodeIdentity, _ log: Logger) {
        if let wanted, NodeIdentity.label(wanted) != identity.name {
            log.warning(
                "node name not changed: a node in a cluster cannot be renamed",
                metadata: ["name": "\(identity.name)", "wanted": "\(wanted)"])
        }
        if let host = identity.newHostName {
            log.notice(
                "the host name changed; the node keeps its name in the cluster",
                metadata: ["name": "\(identity.name)", "machine": "\(host)"])
        }
    }

    // MARK: - State and log

    /// - Parameter cluster: nil for a node that is alone.
    /// - Throws: `DaemonError` when state and log do not go together. A damaged log of a cluster's member is put into quarantine.
    static func openCore(
        _ configuration: DaemonConfiguration, _ identity: NodeIdentity, _ cluster: PeerConfiguration?, _ log: Logger
    ) async throws -> (StateMachine, CoreOwner) {
        do {
            let state = try await openState(configuration, identity, cluster)
            try await loseMissingVolumes(state, configuration, identity, log)
            let mayObserve = cluster?.isFixed == false
            var generator = SystemRandomNumberGenerator()
            let core = try CoreOwner(
                node: identity.id, member: identity.member, state: state,
                dataDirectory: configuration.dataDirectory, hasLog: identity.hasLog, mayObserve: mayObserve,
                seed: generator.next(), minHealthy: configuration.minHealthy,
                scheduleGuard: { try Grants.withIssuers().denial(ofSchedule: $0, in: $1) },
                logBegun: { try identity.logBegun() },
                log: log)
            if core.isObserver { try identity.observes() } else { try identity.logBegun() }
            return (state, core)
        } catch let fault as RaftLog.LogError {
            if let refusal = identity.refusal(of: fault) { throw refusal }
            if cluster != nil, fault.code == .damaged { throw try identity.quarantine(fault) }
            throw fault
        }
    }

    private static func openState(
        _ configuration: DaemonConfiguration, _ identity: NodeIdentity, _ cluster: PeerConfiguration?
    ) async throws -> StateMachine {
        // A node that joined by a token learns from the cluster's log who votes.
        let founders =
            cluster.map { $0.isFixed ? $0.members.map(\.id) : [] } ?? [identity.member]
        let state = try StateMachine(
            path: configuration.dataDirectory + "/state.sqlite", initialMembership: Membership(voters: founders),
            meter: { try CPUShare.measure($0, apply: $1) }, readThreads: DiskThreads(countMax: StateMachine.readersMax))
        if cluster?.isFixed == false, identity.formerClusterID != nil {
            // The same that `cluster recover` does to the state of a survivor. `Bootstrap` proposes it, too, for whoever replays
            // the log.
            let known = try await state.read { try $0.meta().clusterID }
            if !known.isEmpty { try state.beginCluster(id: identity.clusterID) }
        }
        return state
    }

    /// Runs at the first start after a restore, not in the restore, because the user may copy volumes back between them.
    private static func loseMissingVolumes(
        _ state: StateMachine, _ configuration: DaemonConfiguration, _ identity: NodeIdentity, _ log: Logger
    ) async throws {
        guard try await state.read({ try $0.isNewlyRestored(by: identity.member) }) else { return }
        let present = try await NodeEffects.volumesWithData(configuration)
        for key in try state.loseVolumes(of: identity.id, except: present, now: Clock.now()) {
            log.warning("a volume has no data on this restored node and is lost", metadata: ["volume": "\(key)"])
        }
        // The log cannot repeat this change after a power cut.
        guard try state.checkpoint() else {
            throw DaemonError("cannot sync the restored state to disk", hint: "start the daemon again")
        }
    }

    // MARK: - The process

    private static func raiseFileLimit() {
        var limit = rlimit()
        guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else { return }
        limit.rlim_cur = limit.rlim_max
        setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
    }

    private static func makeLogger(_ configuration: DaemonConfiguration) -> Logger {
        var log = Logger(label: "hivemind") { label -> any LogHandler in
            if configuration.logFormat == .json { return JSONLogHandler() }
            return Journal.isConnected ? JournalLogHandler() : StreamLogHandler.standardError(label: label)
        }
        log.logLevel = Logger.Level(rawValue: configuration.logLevel) ?? .info
        return log
    }
}
