// SPDX-License-Identifier: Apache-2.0

/// Images and containers of one node. The Agent is its only caller; calls for different ids run side by side, calls
/// for one id never overlap.
///
/// Every method may be repeated after a crash: each leads to the state it names, whatever was half done before.
/// Errors conform to `ReasonError`. Every call ends in bounded time.
public protocol Runtime: Sendable {
    /// Finds what `reference` means now, without fetching layers: the registry first, then what is stored here or elsewhere.
    func resolve(image reference: String) async throws -> ResolvedImage

    /// What `reference` means by the images that are stored here or elsewhere, whatever the registry says by now.
    /// - Returns: nil when nobody has one; with a doubt when somebody who is silent may have a later one.
    func resolve(stored reference: String) async throws -> ResolvedImage?

    /// The digest that the registry, or a mirror, has for a tag now. Stored images do not count, and nothing is pulled.
    func registryDigest(of reference: String) async throws -> String

    /// The digest of the image that each architecture runs. It reads one manifest, from a node or else from the registry.
    func platformDigests(of reference: String, digest: String) async throws -> [String: String]

    /// Fetches and unpacks the image unless it is complete here already, from other sources that have it or its registry.
    /// - Parameter digest: what `resolve` gave; the content is checked against it.
    func pull(image reference: String, digest: String) async throws

    /// Imports every image of an OCI-layout or docker-archive tar.
    /// - Parameter name: reference for an image the archive does not name; nil refuses such an archive.
    /// - Parameter isBuilt: marks the results of a build, which a node may delete once no release needs them.
    /// - Parameter storedAs: maps each image's full reference to the name to store. If it throws, nothing is stored.
    func importImages(
        archive path: String, name: String?, isBuilt: Bool, storedAs: @Sendable (String) throws -> String
    ) async throws -> [ImageSummary]

    /// Sorted by name.
    func images() async throws -> [ImageSummary]

    /// Removes the name; content no other name or container uses goes with it. Throws `imageNotFound`.
    func removeImage(_ reference: String) async throws

    /// Gives an image that is here another name.
    func tagImage(_ reference: String, as target: String) async throws -> ImageSummary

    /// What an image that is here is made of.
    func describe(image reference: String) async throws -> ImageDetails

    /// Images that are here as one OCI archive, whose blobs are read with `read(blob:at:count:)`.
    func archive(of references: [String]) async throws -> [ImageArchivePart]

    /// Sends an image that is here to a registry, which is spared what it has.
    /// - Parameter target: nil for where its name says.
    func push(image reference: String, to target: String?) async throws -> PushedImage

    /// Images on their way to registries, in the order they were asked for; what was received is what has left.
    func pushes() async -> [PullProgress]

    /// Images on their way here, in the order they were asked for.
    func pulls() async -> [PullProgress]

    /// Deletes the data of interrupted pulls that has expired or exceeds the limits. Running pulls keep theirs.
    /// - Parameter all: also deletes the data that is still within the limits.
    /// - Returns: the downloaded bytes that were deleted.
    @discardableResult func discardPartialPulls(all: Bool) async throws -> Int64

    /// A manifest or index that this node has fetched recently, by `name@digest`. Other nodes then need not fetch it.
    func cachedManifest(_ reference: String) -> [UInt8]?

    /// What others may take of an image, by its full reference: nil when nothing of it is here.
    func held(image reference: String) async throws -> HeldImage?

    /// Up to `count` bytes of a blob from `offset` on: fewer only at its end, nil when it is not here.
    func read(blob digest: String, at offset: Int64, count: Int) async throws -> [UInt8]?

    /// Shows a login to its registry.
    /// - Throws: `registryDenied` when it is not taken.
    func check(_ login: RegistryLogin, for registry: String) async throws

    /// From now on it asks there for logins, whenever a registry wants one.
    func useLogins(_ source: @escaping LoginSource)

    /// Makes and starts a container whose image was pulled. Returns once its process runs.
    /// Throws a final Reason (`commandNotFound` and the like) where trying again cannot help; nothing is left behind then.
    func start(_ container: ContainerSpec) async throws -> StartedContainer

    /// Asks a container once whether it answers. Throws only where nobody can tell.
    func probe(_ request: ProbeRequest) async throws -> ProbeResult

    /// Opens a two-way stream into a running container.
    /// - Throws: a Reason for what cannot be had there: `commandNotFound`, `userNotFound`, `mountSourceMissing` for a path.
    func open(_ session: SessionSpec) async throws -> any ContainerSession

    /// All that is in a directory of the node as a tar stream, with owners, or a stream that becomes its files.
    /// - Parameter sparse: a stream that is read leaves holes out.
    func openFiles(below directory: String, _ purpose: FilePurpose, sparse: Bool) async throws -> any ContainerSession

    /// Sends the stop signal, SIGKILL after the timeout, and returns when the process is gone. No error when it is
    /// gone already. The container's record stays until `remove`.
    func stop(_ id: ContainerID, signal: String?, timeoutMilliseconds: Int) async throws

    /// Sends a signal, by its normalised name, to the container's first process.
    /// - Returns: false when that has ended.
    func signal(_ id: ContainerID, _ name: String) async throws -> Bool

    /// Freezes all processes of a container that runs, or lets them go on. No error when that is so already, nor when it has
    /// ended.
    func pause(_ id: ContainerID, _ paused: Bool) async throws

    /// Gives a file of a running container other content. Whoever reads it meanwhile may see parts of both.
    /// - Parameter place: among those it was made with.
    func rewrite(file place: Int, of id: ContainerID, _ content: SecretBytes) async throws

    /// Removes the container, killing it when it still runs. Logs stay, and so do the files it wrote: the next container of
    /// its task goes on with them.
    func remove(_ id: ContainerID) async throws

    /// Removes what the containers of a task wrote outside of volumes. None of them may be there any more.
    func removeFiles(task: TaskID) async throws

    /// Tasks whose containers have written here, sorted.
    func tasksWithFiles() async throws -> [TaskID]

    /// Deletes the logs of a task.
    func removeLogs(task: TaskID) async throws

    /// Tasks that have logs here, sorted.
    func loggedTasks() async throws -> [TaskID]

    /// Every container of this daemon, running or not, sorted by id.
    func containers() async throws -> [ObservedContainer]

    /// What running tasks use: these, or all when nil; those that do not run are left out. Sorted by task.
    /// - Parameter interval: how long the use of processors is measured.
    func usage(of tasks: Set<TaskID>?, over interval: Duration) async throws -> [TaskUsage]

    /// The processes of a task by their number, at most `TaskProcess.countMax`; none when it does not run.
    func processes(of task: TaskID) async throws -> [TaskProcess]

    /// What tasks have on the disk, sorted by task.
    func disk() async throws -> [TaskDisk]

    /// What happened since the call; ends only with the runtime. After `.resync` the caller lists again.
    func events() -> AsyncStream<RuntimeEvent>

    /// Lines of a task's containers, oldest first. When following, a batch without lines says once that all there was has
    /// come.
    func logs(_ query: TaskLogQuery) -> AsyncThrowingStream<TaskLogBatch, any Error>

    /// Version and state, for `status` and `node info`.
    func info() async -> RuntimeInfo
}

extension Runtime {
    public func discardPartialPulls(all: Bool) async throws -> Int64 { 0 }
    public func cachedManifest(_ reference: String) -> [UInt8]? { nil }

    public func platformDigests(of reference: String, digest: String) async throws -> [String: String] {
        [NodePlatform.ownArchitecture: digest]
    }

    /// Imports the images under the names that the archive gives them.
    public func importImages(archive path: String, name: String?) async throws -> [ImageSummary] {
        try await importImages(archive: path, name: name, isBuilt: false) { $0 }
    }
}

public struct ResolvedImage: Hashable, Codable, Sendable {
    /// The full form: registry, repository, tag or digest.
    public var reference: String
    public var digest: String
    /// True when no registry said it: the image is one that a node has.
    public var isLocal: Bool
    /// Why it may not be the one that is meant; nil where that is certain.
    public var doubt: Reason?
    /// Paths it declares as volumes.
    public var volumes: [String]
    /// TCP, that it says its program listens at.
    public var ports: [UInt16] = []
    /// Those of `NodePlatform.architectures` for which nodes can get the image; nil if they are unknown.
    public var architectures: [String]?

    public init(reference: String, digest: String, isLocal: Bool, volumes: [String] = []) {
        self.reference = reference
        self.digest = digest
        self.isLocal = isLocal
        self.volumes = volumes
    }
}

public struct ImageSummary: Hashable, Codable, Sendable {
    public var name: String
    public var digest: String
    public var sizeBytes: Int64
    public var createdAt: Timestamp?
    /// Name of the node that has it; nil from the runtime.
    public var node: String?
    /// The namespace that owns the image; nil from the runtime, and for an image that the cluster shares.
    public var namespace: String?
    /// True for the result of a build.
    public var isBuilt: Bool?

    public init(name: String, digest: String, sizeBytes: Int64, createdAt: Timestamp?) {
        self.name = name
        self.digest = digest
        self.sizeBytes = sizeBytes
        self.createdAt = createdAt
    }
}

/// Everything the runtime needs to make one container; it knows nothing of replicas or other nodes.
public struct ContainerSpec: Hashable, Codable, Sendable {
    public var id: ContainerID
    public var task: TaskID
    public var attempt: Int
    public var service: ServiceSpec
    /// Shown in labels and names, never looked up.
    public var app: ObjectKey
    public var mounts: [ContainerMount]
    /// Gone with the container.
    public var files: [ContainerFile]
    /// Path of the network namespace; nil in a simulated network.
    public var networkNamespace: String?
    public var address: IPv4Address?
    /// The task whose network and address these are; nil for its own.
    public var networkOf: TaskID?
    /// The running container of `ContainerOptions.hostService`; nil for a service without one.
    public var hostContainer: ContainerID?
    /// The name of the files that it writes outside its volumes: the ID of a task, or its own ID if they end with it.
    public var snapshot: String
    /// Lines of /etc/resolv.conf come from these.
    public var nameServers: [IPv4Address]
    /// Tried in this order behind a name without a dot.
    public var searchDomains: [String]
    public var hostname: String

    public init(
        id: ContainerID,
        task: TaskID,
        attempt: Int,
        service: ServiceSpec,
        app: ObjectKey,
        mounts: [ContainerMount],
        files: [ContainerFile] = [],
        networkNamespace: String?,
        address: IPv4Address?,
        nameServers: [IPv4Address],
        searchDomains: [String] = [],
        hostname: String
    ) {
        self.id = id
        self.task = task
        snapshot = task.raw
        self.attempt = attempt
        self.service = service
        self.app = app
        self.mounts = mounts
        self.files = files
        self.networkNamespace = networkNamespace
        self.address = address
        self.nameServers = nameServers
        self.searchDomains = searchDomains
        self.hostname = hostname
    }
}

/// One mount, ready: the source exists on this node.
public struct ContainerMount: Hashable, Codable, Sendable {
    public enum Kind: Hashable, Codable, Sendable {
        case bind(source: String)
        case tmpfs(sizeBytes: Int64?)
    }

    public var kind: Kind
    public var target: String
    public var readOnly: Bool
    /// A volume never used before: before the first start the runtime gives it the owner, mode and content the image
    /// has at `target`.
    public var seedsFromImage: Bool

    public init(kind: Kind, target: String, readOnly: Bool, seedsFromImage: Bool = false) {
        self.kind = kind
        self.target = target
        self.readOnly = readOnly
        self.seedsFromImage = seedsFromImage
    }
}

public struct StartedContainer: Hashable, Codable, Sendable {
    public var pid: Int32
    public var startedAt: Timestamp
    public var readiness: Readiness
    /// Something listened at its ports already when its start was over.
    public var isListening: Bool
    /// Set if a post-start hook failed. The container was killed then.
    public var hookFailure: Reason?

    public init(pid: Int32, startedAt: Timestamp, readiness: Readiness = .running, isListening: Bool = false) {
        self.pid = pid
        self.startedAt = startedAt
        self.readiness = readiness
        self.isListening = isListening
    }
}

/// How a container ended.
public struct ExitStatus: Hashable, Codable, Sendable {
    /// 0...255, 128 + signal when a signal ended it.
    public var code: Int
    /// The memory limit ended its first process. Where that killed another one, the app went on or ended by itself.
    public var outOfMemory: Bool
    public var at: Timestamp
    /// Of its first process; nil where that is not known.
    public var pid: Int32?

    public init(code: Int, outOfMemory: Bool, at: Timestamp, pid: Int32? = nil) {
        self.code = code
        self.outOfMemory = outOfMemory
        self.at = at
        self.pid = pid
    }

    /// The signal that ended it, by the shell's convention.
    public var signal: Int? { code > 128 && code <= 192 ? code - 128 : nil }

    public var reason: Reason {
        if outOfMemory {
            return Reason(
                .outOfMemory, "killed for exceeding its memory limit", hint: "raise --memory or find the leak")
        }
        if let signal { return Reason(.killed, "killed by signal \(signal)") }
        return code == 0 ? Reason(.completed, "finished with exit code 0") : Reason(.exited, "exited with code \(code)")
    }
}

public struct ObservedContainer: Hashable, Codable, Sendable {
    public enum State: Hashable, Codable, Sendable {
        /// Made but never started, or left half made by a crash: only fit to be removed.
        case created
        case running(pid: Int32)
        case exited(ExitStatus)
    }

    public var id: ContainerID
    public var task: TaskID
    public var attempt: Int
    public var state: State
    public var startedAt: Timestamp?
    public var readiness: Readiness
    /// It runs, and its processes are frozen.
    public var isPaused = false
    /// It was made before the machine was last started: whether it began is not known.
    public var isOfEarlierBoot = false
    /// The task whose network or other namespaces it has; nil for one with its own.
    public var networkOf: TaskID?

    public init(
        id: ContainerID, task: TaskID, attempt: Int, state: State, startedAt: Timestamp?,
        readiness: Readiness = .running
    ) {
        self.id = id
        self.task = task
        self.attempt = attempt
        self.state = state
        self.startedAt = startedAt
        self.readiness = readiness
    }
}

public enum RuntimeEvent: Hashable, Sendable {
    case exited(ContainerID, ExitStatus)
    /// The kernel ended a process of it for want of memory, not always the one that matters.
    case outOfMemory(ContainerID, at: Timestamp)
    /// Events may have been missed (the runtime restarted): list again.
    case resync
}

/// Which lines to read.
public struct TaskLogQuery: Hashable, Sendable {
    /// A task has one container after the other.
    public enum Containers: Hashable, Sendable {
        case all
        case last
        case beforeLast
    }

    public var task: TaskID
    public var containers = Containers.all
    /// Only the last n lines of those that are stored and wanted; nil for all.
    public var tail: Int?
    public var since: Timestamp?
    public var until: Timestamp?
    public var pattern: LinePattern?
    /// Lines begin with words for this alone, up to a tab; `pattern` is about what stands behind it.
    public var scope: LinePattern?
    /// Goes on with new lines until the caller stops or the task's logs are removed.
    public var follow: Bool
    /// Its process ended a moment ago: what that wrote last may be on its way to the log, and is waited for.
    public var isEnding = false

    public init(task: TaskID, tail: Int? = nil, since: Timestamp? = nil, follow: Bool = false) {
        self.task = task
        self.tail = tail
        self.since = since
        self.follow = follow
    }
}

/// Lines that were read at once.
public struct TaskLogBatch: Hashable, Sendable {
    public var lines: [TaskLogLine]
    /// Lines before that time were wanted, too, and are not kept any more.
    public var keptSince: Timestamp?

    public init(_ lines: [TaskLogLine], keptSince: Timestamp? = nil) {
        self.lines = lines
        self.keptSince = keptSince
    }
}

public struct TaskLogLine: Hashable, Codable, Sendable {
    public enum Stream: String, Codable, Sendable, CaseIterable { case stdout, stderr }

    public var at: Timestamp
    public var stream: Stream
    /// What is not UTF-8 in it is U+FFFD.
    public var text: String
    /// The exact line in Base64, where `text` is not.
    public var bytes: String?
    /// True if no newline followed it: the output ended, or a very long line was split.
    public var partial: Bool?

    public init(at: Timestamp, stream: Stream, text: String, bytes: String? = nil) {
        self.at = at
        self.stream = stream
        self.text = text
        self.bytes = bytes
    }
}

public struct RuntimeInfo: Hashable, Codable, Sendable {
    /// `containerd` or `simulated`.
    public var kind: String
    public var version: String
    public var address: String
    public var isReady: Bool
    /// What a person should know: a missing capability, a deprecation of the host.
    public var conditions: [String]

    public init(kind: String, version: String, address: String, isReady: Bool, conditions: [String] = []) {
        self.kind = kind
        self.version = version
        self.address = address
        self.isReady = isReady
        self.conditions = conditions
    }
}
