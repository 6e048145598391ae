// SPDX-License-Identifier: Apache-2.0
internal import ContainerdAPI
internal import CoreFoundation
internal import FoundationEssentials
internal import Glibc
internal import HTTPClient
internal import Idioms
public import Logging
public import Model
package import Programs
internal import SwiftProtobuf
internal import Synchronization
public import TaskLogs
internal import Workers

public struct ContainerdRuntimeConfiguration: Sendable {
    /// Absolute; containers, logs and the private containerd live below it.
    public var dataDirectory: String
    /// Part of cgroup paths: several nodes may run on one machine.
    public var nodeName: String
    /// Socket of a running containerd; nil starts and supervises a private one.
    public var containerdAddress: String?
    /// Path of `hivemind-log`; nil takes the one beside the running program.
    public var logProgram: String?
    /// `overlayfs`, or `native` where overlays cannot be mounted.
    public var snapshotter: String
    public var registries: RegistrySettings
    /// For every container of the node, whatever its service says.
    public var forbidsNewPrivileges: Bool
    /// With CDI specifications; what a later one says counts more.
    public var deviceDirectories: [String]
    /// Finds other sources that have an image.
    public var elsewhere: ImageSearch
    /// The kernel's name for the time since the machine was started; nil where it says none.
    var boot: String? = ProcessIdentity.boot.nilIfEmpty

    public init(
        dataDirectory: String,
        nodeName: String,
        containerdAddress: String? = nil,
        logProgram: String? = nil,
        snapshotter: String = "overlayfs",
        registries: RegistrySettings = RegistrySettings(),
        forbidsNewPrivileges: Bool = false,
        deviceDirectories: [String] = ["/etc/cdi", "/var/run/cdi"],
        elsewhere: @escaping ImageSearch = { _ in ImageSurvey() }
    ) {
        self.dataDirectory = dataDirectory
        self.nodeName = nodeName
        self.containerdAddress = containerdAddress
        self.logProgram = logProgram
        self.snapshotter = snapshotter
        self.registries = registries
        self.forbidsNewPrivileges = forbidsNewPrivileges
        self.deviceDirectories = deviceDirectories
        self.elsewhere = elsewhere
    }
}

/// `Model.Runtime` on containerd.
///
/// Everything about a container is in containerd: its record's labels say which task and attempt it is. Nothing is kept
/// here but what is cheap to find again, so a daemon that was killed goes on where it was. Public methods throw
/// `RuntimeError`, `ImageError` or `TaskLogError`, or `CancellationError` when the caller was cancelled.
public final class ContainerdRuntime: Runtime {
    let configuration: ContainerdRuntimeConfiguration
    let client: ContainerdClient
    let images: ImageStore
    let logStore: TaskLogStore
    let hub = EventHub()
    let host: HostFacts
    let files: TaskFiles
    let groups: ContainerGroups
    let shims: SharedShims = SharedShims()
    let execGate = ExecGate()
    /// Secrets and configs of containers.
    let memory: MemoryFiles
    let nfs: NFSMounts
    let emptyDirectories: EmptyDirectories
    let remains: ContainerRemains
    let inventory: DeviceInventory
    /// Path of `hivemind-log`.
    public let logProgram: String
    let log: Logger
    /// What was seen in images, by top chain id: looking needs a mount.
    let seen = Mutex<[String: (users: UserDatabase, programs: Set<ProgramCheck>)]>([:])

    /// For health checks: no proxy stands between a node and its own containers.
    let checkClient = HTTPClient(userAgent: "hivemind-health", transfersMax: 8)

    /// That the kernel gives no socket for packets is said once.
    let hasWarnedOfWebSockets = Mutex<Bool>(false)

    let consoles = Consoles()
    public let startDelays: StartDelays = StartDelays()
    let copies = TreeCopies()
    package let reserve: DiskReserve
    private let process: ContainerdProcess?
    private let follower = Mutex<Task<Void, Never>?>(nil)

    /// Connects to the containerd it is given, or adopts or starts the private one, and returns when it answers.
    /// - Throws: `runtimeUnavailable` with what is missing, within 40 s.
    public static func start(
        _ configuration: ContainerdRuntimeConfiguration, logger: Logger = Logger(label: "hivemind.runtime")
    ) async throws -> ContainerdRuntime {
        let logProgram = try findLogProgram(configuration.logProgram)
        for directory in ["tasks", "logs", "runc"] {
            try TaskFiles.makeDirectories("\(configuration.dataDirectory)/\(directory)")
        }
        async let loading = Blocking.run { AppArmor.load(directory: configuration.dataDirectory) }
        async let crun = Blocking.run { Crun.find() }
        var process: ContainerdProcess?
        if configuration.containerdAddress == nil {
            let own = try ContainerdProcess(
                dataDirectory: configuration.dataDirectory, nodeName: configuration.nodeName, log: logger)
            try await own.start()
            process = own
        }
        do {
            let client = try ContainerdClient(address: configuration.containerdAddress ?? process?.socket ?? "")
            var host = HostFacts.read()
            switch await loading {
            case .absent: break
            case .loaded: host.appArmorProfile = AppArmor.profile
            case .failed(let why): host.appArmorFault = why
            }
            host.crun = await crun
            host.forbidsNewPrivileges = configuration.forbidsNewPrivileges
            let runtime = ContainerdRuntime(configuration, client, process, host, logProgram, logger)
            do {
                try await runtime.begin()
                return runtime
            } catch {
                await client.shutdown()
                throw error
            }
        } catch {
            await process?.stop()
            throw error
        }
    }

    private init(
        _ configuration: ContainerdRuntimeConfiguration,
        _ client: ContainerdClient,
        _ process: ContainerdProcess?,
        _ host: HostFacts,
        _ logProgram: String,
        _ logger: Logger
    ) {
        self.configuration = configuration
        self.client = client
        self.process = process
        self.logProgram = logProgram
        log = logger
        self.host = host
        for condition in host.conditions {
            logger.warning("container support is limited on this machine", metadata: ["reason": "\(condition)"])
        }
        images = ImageStore(
            client: client, registries: configuration.registries,
            snapshotter: configuration.snapshotter,
            elsewhere: configuration.elsewhere, log: logger)
        logStore = TaskLogStore(directory: "\(configuration.dataDirectory)/logs")
        files = TaskFiles(root: "\(configuration.dataDirectory)/tasks")
        groups = ContainerGroups(
            place: GroupPlace(node: configuration.nodeName, dataDirectory: configuration.dataDirectory),
            isUnified: host.cgroups.isUnified)
        memory = MemoryFiles(root: "\(configuration.dataDirectory)/memory")
        emptyDirectories = EmptyDirectories(root: "\(configuration.dataDirectory)/pods")
        nfs = NFSMounts(dataDirectory: configuration.dataDirectory)
        remains = ContainerRemains(dataDirectory: configuration.dataDirectory, files: process?.files)
        inventory = DeviceInventory(configuration.deviceDirectories)
        reserve = DiskReserve(dataDirectory: configuration.dataDirectory, groups: groups, log: logger) { id, paused in
            try await client.setPaused(id, paused)
        }
    }

    /// Nil if containerd is not ours.
    package var supervisedProgram: (any SupervisedProgram)? { supervised }
    var supervised: SupervisedContainerd? { process.map { SupervisedContainerd(containerd: $0, client: client) } }

    private func begin() async throws {
        try await explaining("reach containerd at \(client.address)") {
            // A machine that boots has much to do at once.
            _ = try await client.call(VersionRPC.version, .init(), timeout: .seconds(60), waitForReady: true)
        }
        // A private containerd was started without them.
        if process == nil { _ = try await remains.clear() }
        try await removeOrphans()
        let stream = EventStream(
            client: client, hub: hub,
            countedOutOfMemory: { [groups] id in groups.wasOutOfMemory(id) }, log: log)
        follower.withLock { $0 = Task { await stream.run() } }
    }

    /// Ends the conversation, the event streams and the private containerd. Containers go on.
    /// - Parameter endingContainerd: false leaves it running, as a killed daemon does; the next one adopts it.
    public func shutdown(endingContainerd: Bool = true) async {
        await reserve.endLoan()
        let task = follower.withLock { $0 }
        task?.cancel()
        await task?.value
        hub.finish()
        await client.shutdown()
        if endingContainerd { await process?.stop() } else { await process?.leave() }
    }

    /// Puts a process that is to outlive the daemon outside of the service the daemon runs in.
    public func shelter(_ pid: Int32) {
        let place = GroupPlace(node: configuration.nodeName, dataDirectory: configuration.dataDirectory)
        RuntimeGroup(node: place.own).take(pid)
    }

    /// Of the private containerd; nil when one was given or it is down.
    func containerdProcessIdentifier() async -> Int32? { await process?.runningPID }

    private static func findLogProgram(_ given: String?) throws(RuntimeError) -> String {
        var path = given ?? ""
        if given == nil {
            var buffer = [CChar](repeating: 0, count: Int(PATH_MAX) + 1)
            let count = readlink("/proc/self/exe", &buffer, Int(PATH_MAX))
            let own = String(utf8: buffer.prefix(max(0, count)).map(UInt8.init(truncatingIfNeeded:)))
            path = String(own.prefix(upTo: own.lastIndex(of: "/") ?? own.startIndex)) + "/hivemind-log"
        }
        guard access(path, X_OK) == 0 else {
            throw RuntimeError(
                .runtimeUnavailable, "the log program `\(path)` is missing",
                hint: "install hivemind-log in the same directory as hivemind; containers write their logs through "
                    + "it")
        }
        return path
    }

    // MARK: Images and logs

    public func resolve(image reference: String) async throws -> ResolvedImage {
        let images = images
        // Below what a request to the API may take.
        return try await withDeadline(
            .seconds(50),
            ImageError(
                .registryUnreachable, "cannot resolve image \(reference): no response within 50 s",
                hint: "check the network, or import the image from an archive", isTransient: true)
        ) {
            var resolved = try await images.resolve(image: reference)
            let declared = try await images.declarations(of: reference, digest: resolved.digest)
            (resolved.volumes, resolved.ports) = (declared.volumes, declared.ports)
            resolved.architectures = declared.architectures
            return resolved
        }
    }

    public func resolve(stored reference: String) async throws -> ResolvedImage? {
        let images = images
        return try await withDeadline(
            .seconds(50),
            ImageError(
                .registryUnreachable, "cannot resolve image \(reference): the nodes did not respond within 50 s",
                hint: "run `hivemind node ls` to see which nodes are reachable", isTransient: true)
        ) { () async throws -> ResolvedImage? in
            guard var resolved = try await images.resolve(stored: reference) else { return nil }
            let declared = try await images.declarations(of: reference, digest: resolved.digest)
            (resolved.volumes, resolved.ports) = (declared.volumes, declared.ports)
            resolved.architectures = declared.architectures
            return resolved
        }
    }

    public func registryDigest(of text: String) async throws -> String {
        try await askRegistry(about: text) { [images] in try await images.registry.digest(of: $0) }
    }

    public func platformDigests(of text: String, digest: String) async throws -> [String: String] {
        try await askRegistry(about: text) { [images] in try await images.platformDigests(of: $0, digest: digest) }
    }

    private func askRegistry<Answer: Sendable>(
        about text: String, _ question: @escaping @Sendable (ImageReference) async throws -> Answer
    ) async throws -> Answer {
        let reference = try ImageReference(text)
        return try await withDeadline(
            .seconds(15),
            ImageError(
                .registryUnreachable, "registry \(reference.registry) did not respond within 15 s",
                hint: "check the network", isTransient: true)
        ) { try await question(reference) }
    }

    public func pull(image reference: String, digest: String) async throws {
        try await images.pull(image: reference, digest: digest)
    }

    public func importImages(
        archive path: String, name: String?, isBuilt: Bool, storedAs: @Sendable (String) throws -> String
    ) async throws -> [ImageSummary] {
        try await images.importImages(archive: path, name: name, isBuilt: isBuilt, storedAs: storedAs)
    }

    public func images() async throws -> [ImageSummary] { try await images.images() }

    public func removeImage(_ reference: String) async throws { try await images.removeImage(reference) }

    public func tagImage(_ reference: String, as target: String) async throws -> ImageSummary {
        try await images.tag(reference, as: target)
    }

    public func describe(image reference: String) async throws -> ImageDetails {
        try await images.details(of: reference)
    }

    public func archive(of references: [String]) async throws -> [ImageArchivePart] {
        try await images.archive(of: references)
    }

    public func push(image reference: String, to target: String?) async throws -> PushedImage {
        try await images.push(reference, to: target)
    }

    public func pushes() async -> [PullProgress] { images.departures.pulls }

    public var pullTotals: WorkTotals { images.pullTotals }

    public func pulls() async -> [PullProgress] { images.arrivals.pulls }

    public func discardPartialPulls(all: Bool) async throws -> Int64 { try await images.partialPulls.discard(all: all) }

    /// The downloaded bytes that `discardPartialPulls(all: true)` would delete.
    public func partialPullBytes() async throws -> Int64 {
        try await images.partialPulls.kept().reduce(0) { $0 + $1.bytes }
    }

    public func cachedManifest(_ reference: String) -> [UInt8]? { images.cachedManifest(reference) }

    public func held(image reference: String) async throws -> HeldImage? { try await images.held(image: reference) }

    public func read(blob digest: String, at offset: Int64, count: Int) async throws -> [UInt8]? {
        try await images.read(blob: digest, at: offset, count: count)
    }

    public func check(_ login: RegistryLogin, for registry: String) async throws {
        let client = images.registry
        try await withDeadline(
            .seconds(50),
            ImageError(
                .registryUnreachable, "registry \(registry) did not respond within 50 s",
                hint: "check the registry name and the network", isTransient: true)
        ) { try await client.check(login, for: registry) }
    }

    public func useLogins(_ source: @escaping LoginSource) { images.registry.useLogins(source) }

    public func logs(_ query: TaskLogQuery) -> AsyncThrowingStream<TaskLogBatch, any Error> { logStore.logs(query) }

    /// See `TaskLogStore.pages`.
    public func logPages(of task: TaskID, after place: TaskLogPlace?, since: Timestamp) -> TaskLogPages? {
        logStore.pages(of: task, after: place, since: since)
    }

    /// See `TaskLogStore.news`.
    public func logNews(
        of tasks: [(task: TaskID, mark: TaskLogMark?)], bytesMax: Int, bytesWanted: Int
    ) async -> (news: [TaskLogNews], looked: Int) {
        await logStore.news(of: tasks, bytesMax: bytesMax, bytesWanted: bytesWanted)
    }

    public func removeLogs(task: TaskID) async throws { try await logStore.remove(task: task) }

    public func loggedTasks() async throws -> [TaskID] { await logStore.tasks() }

    // MARK: State

    public func events() -> AsyncStream<RuntimeEvent> { hub.subscribe() }

    public func info() async -> RuntimeInfo {
        var info = RuntimeInfo(
            kind: "containerd", version: "", address: client.address, isReady: false, conditions: host.conditions)
        guard let version = try? await client.call(VersionRPC.version, .init(), timeout: .seconds(2)) else {
            return info
        }
        info.version = version.version
        info.isReady = true
        if let server = try? await client.call(IntrospectionRPC.server, .init(), timeout: .seconds(2)) {
            info.conditions += server.deprecations.map { "containerd: \($0.message)" }
        }
        return info
    }
}
