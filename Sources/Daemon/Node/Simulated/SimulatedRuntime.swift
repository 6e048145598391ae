// SPDX-License-Identifier: Apache-2.0
internal import Idioms
package import Model
internal import Synchronization

/// Containers that exist in memory only, for trying Hivemind without root and for tests.
///
/// A reference whose repository is `missing` or ends in `/missing` is in no registry, but may be imported and taken from a node
/// where it was; every other one exists. Each has a digest made from its text. One in a directory `private` is for whoever is
/// logged in, with any password but `wrong`. A container runs until it is stopped, except by the first word of its command:
///
/// - `exit N` ends at once with code N, `crash` (or `crash…`) with code 1, `oom` by the memory limit;
/// - `ailing` never passes a health check;
/// - `missing` is a command the image does not have: starting it fails for good.
///
/// Nothing survives the process; `info().conditions` says so.
package final class SimulatedRuntime: Runtime {
    /// Kept per task: older lines are dropped.
    static let logLinesMax = 1000
    /// Waiting for one reader of events; what does not fit becomes one `.resync`.
    static let eventsMax = 1024

    private struct Container {
        var spec: ContainerSpec
        var state: ObservedContainer.State
        var startedAt: Timestamp
        var isPaused = false
    }

    private struct State {
        var faults = Faults()
        var logins: LoginSource = { _, _ in nil }
        var images: [String: ImageSummary] = [:]
        /// When those that no registry gave were imported, here or elsewhere.
        var imports: [String: Timestamp] = [:]
        var trusted: [String: Bool] = [:]
        /// The imports that came from a build.
        var builds: Set<String> = []
        /// The tags that have another digest than the one made from their text.
        var movedTags: [String: String] = [:]
        var containers: [ContainerID: Container] = [:]
        var logs: [TaskID: [TaskLogLine]] = [:]
        var nextProcess: Int32 = 100_000
        var nextReader = 0
        var eventReaders: [Int: AsyncStream<RuntimeEvent>.Continuation] = [:]
        var logReaders: [Int: (query: TaskLogQuery, lines: AsyncThrowingStream<TaskLogBatch, any Error>.Continuation)] =
            [:]
    }

    private let state = Mutex(State())
    private let now: @Sendable () -> Timestamp
    private let elsewhere: ImageSearch

    /// - Parameters:
    ///   - elsewhere: finds other places that have an image.
    ///   - now: the clock that stamps starts, exits and lines.
    package init(
        faults: Faults = Faults(), elsewhere: @escaping ImageSearch = { _ in ImageSurvey() },
        now: @escaping @Sendable () -> Timestamp = { .fromSystemClock() }
    ) {
        self.elsewhere = elsewhere
        self.now = now
        state.withLock { $0.faults = faults }
    }

    // MARK: Hooks

    /// Replaces the script of failures.
    func setFaults(_ faults: Faults) { state.withLock { $0.faults = faults } }

    /// Gives a tag another digest in the registry.
    func moveTag(_ reference: String, to digest: String) { state.withLock { $0.movedTags[reference] = digest } }

    /// Ends a running container as its process would. False when it does not run.
    @discardableResult
    func end(_ id: ContainerID, code: Int, outOfMemory: Bool = false) -> Bool {
        let at = now()
        return state.withLock { Self.end(id, ExitStatus(code: code, outOfMemory: outOfMemory, at: at), &$0) }
    }

    /// Adds a line a running container would have written.
    func write(_ text: String, by task: TaskID, to stream: TaskLogLine.Stream = .stdout) {
        let line = TaskLogLine(at: now(), stream: stream, text: text)
        state.withLock { Self.log(line, of: task, &$0) }
    }

    /// Tells every reader of events to list again.
    func loseEvents() {
        state.withLock { state in
            for reader in state.eventReaders.values { reader.yield(.resync) }
        }
    }

    // MARK: Images

    package func resolve(image reference: String) async throws -> ResolvedImage {
        let name = try SimulatedImage(reference)
        try await enter(name)
        let stored = try state.withLock { state in
            try state.faults.take(.resolve)
            return state.images[name.text]
        }
        if let stored { return name.resolved(stored.digest, isLocal: name.isMissing) }
        guard name.isMissing else { return name.resolved(name.digest, isLocal: false) }
        guard let source = await elsewhere(name.text).sources.first else { throw name.missing }
        return name.resolved(source.image.digest, isLocal: true)
    }

    package func resolve(stored reference: String) async throws -> ResolvedImage? {
        let name = try SimulatedImage(reference)
        var digest = state.withLock { $0.images[name.text]?.digest }
        if digest == nil { digest = await elsewhere(name.text).sources.first?.image.digest }
        return digest.map { name.resolved($0, isLocal: true) }
    }

    package func registryDigest(of reference: String) async throws -> String {
        let name = try SimulatedImage(reference)
        try await enter(name)
        guard !name.isMissing else { throw name.missing }
        return try state.withLock { state in
            try state.faults.take(.resolve)
            return state.movedTags[name.text] ?? name.digest
        }
    }

    package func pull(image reference: String, digest: String) async throws {
        let name = try SimulatedImage(reference)
        let isHere = try state.withLock { state in
            try state.faults.take(.pull)
            return state.images[name.text]?.digest == digest || state.movedTags[name.text] == digest
        }
        if isHere { return }
        try await enter(name)
        guard name.digest == digest else {
            throw SimulatedError(.digestMismatch, "the digest of `\(name.text)` is \(name.digest), not \(digest)")
        }
        var importedAt: Timestamp?
        var isTrusted: Bool?
        if name.isMissing {
            guard let source = await elsewhere(name.text).sources.first,
                let content = try await source.read(digest, 0, name.content.count), content == name.content
            else { throw name.missing }
            (importedAt, isTrusted) = (source.image.importedAt, source.image.isTrusted)
        }
        let at = now()
        state.withLock { state in
            Self.store(name, at, &state)
            state.imports[name.text] = importedAt
            state.trusted[name.text] = isTrusted
        }
    }

    private func enter(_ name: SimulatedImage) async throws {
        let logins = state.withLock { $0.logins }
        guard name.isPrivate, try await logins(name.scopedRegistry, nil) == nil else { return }
        var error = SimulatedError(
            .registryDenied, "registry \(name.registry) requires a login to pull `\(name.text)`",
            hint: "log in: hivemind registry login \(name.registry) -u USER")
        error.registryWithoutLogin = name.registry
        throw error
    }

    package func check(_ login: RegistryLogin, for registry: String) async throws {
        guard login.secret.text == "wrong" else { return }
        throw SimulatedError(
            .registryDenied, "registry \(registry) rejected the login of `\(login.username)`",
            hint: "check the user name and password")
    }

    package func useLogins(_ source: @escaping LoginSource) { state.withLock { $0.logins = source } }

    package func importImages(
        archive path: String, name: String?, isBuilt: Bool, storedAs: @Sendable (String) throws -> String
    ) async throws -> [ImageSummary] {
        let at = now()
        return try state.withLock { state in
            try state.faults.take(.importImages)
            guard let name else {
                throw SimulatedError(
                    .imageInvalid, "the simulated runtime cannot read image archives",
                    hint: "specify the image name with --name")
            }
            let image = try SimulatedImage(try storedAs(name))
            state.imports[image.text] = at
            state.trusted[image.text] = ImageCaller.isTrusted
            if isBuilt { state.builds.insert(image.text) } else { state.builds.remove(image.text) }
            return [Self.store(image, at, &state)]
        }
    }

    package func images() async throws -> [ImageSummary] {
        state.withLock { $0.images.values.sorted(on: \.name) }
    }

    package func removeImage(_ reference: String) async throws {
        try state.withLock { state in
            let name = try SimulatedImage(reference)
            guard state.images.removeValue(forKey: name.text) != nil else {
                throw SimulatedError(.imageNotFound, "image `\(name.text)` not found on this node")
            }
            state.imports[name.text] = nil
            state.builds.remove(name.text)
        }
    }

    package func tagImage(_ reference: String, as target: String) async throws -> ImageSummary {
        let at = now(), new = try SimulatedImage(target)
        return try state.withLock { state in
            var image = try Self.stored(reference, state)
            (image.name, image.createdAt) = (new.text, at)
            state.images[new.text] = image
            state.imports[new.text] = at
            state.trusted[new.text] = ImageCaller.isTrusted
            return image
        }
    }

    package func describe(image reference: String) async throws -> ImageDetails {
        let image = try state.withLock { try Self.stored(reference, $0) }
        return ImageDetails(
            name: image.name, digest: image.digest, configDigest: image.digest, platform: NodePlatform.own,
            createdAt: image.createdAt, sizeBytes: image.sizeBytes, layers: [image.digest],
            history: [
                .init(createdAt: image.createdAt, createdBy: "simulated", comment: nil, sizeBytes: image.sizeBytes)
            ])
    }

    /// Their names: there is nothing else to them.
    package func archive(of references: [String]) async throws -> [ImageArchivePart] {
        try state.withLock { state in
            try references.map { .bytes(Array("\(try Self.stored($0, state).name)\n".utf8)) }
        }
    }

    package func push(image reference: String, to target: String?) async throws -> PushedImage {
        let image = try state.withLock { try Self.stored(reference, $0) }
        let name = try SimulatedImage(target ?? reference)
        try await enter(name)
        return PushedImage(
            name: name.text, digest: image.digest, sentBytes: image.sizeBytes, sizeBytes: image.sizeBytes)
    }

    /// They leave at once.
    package func pushes() async -> [PullProgress] { [] }

    private static func stored(_ reference: String, _ state: State) throws -> ImageSummary {
        let name = try SimulatedImage(reference)
        guard let image = state.images[name.text] else {
            throw SimulatedError(
                .imageNotFound, "image \(name.text) is not stored on this node",
                hint: "pull it: hivemind image pull \(reference)")
        }
        return image
    }

    /// They come at once.
    package func pulls() async -> [PullProgress] { [] }

    package func held(image reference: String) async throws -> HeldImage? {
        let name = try SimulatedImage(reference)
        return state.withLock { state in
            // As in containerd, an imported image is also found by its digest.
            let imported = state.imports.keys.compactMap { state.images[$0] }.first {
                reference.hasSuffix("@\($0.digest)") && ScopedName($0.name).owner == ScopedName(reference).owner
            }
            guard let image = state.images[name.text] ?? imported else { return nil }
            var held = HeldImage(
                digest: image.digest, storedAt: image.createdAt ?? Timestamp(milliseconds: 0),
                importedAt: state.imports[image.name])
            if state.builds.contains(image.name) { held.isBuilt = true }
            if state.trusted[image.name] == true { held.isTrusted = true }
            return held
        }
    }

    package func read(blob digest: String, at offset: Int64, count: Int) async throws -> [UInt8]? {
        guard let image = state.withLock({ $0.images.values.first { $0.digest == digest } }) else { return nil }
        return Array(try SimulatedImage(image.name).content.dropFirst(Int(offset)).prefix(count))
    }

    @discardableResult
    private static func store(_ name: SimulatedImage, _ at: Timestamp, _ state: inout State) -> ImageSummary {
        let image = ImageSummary(name: name.text, digest: name.digest, sizeBytes: 1 << 20, createdAt: at)
        state.images[name.text] = image
        return image
    }

    // MARK: Containers

    package func start(_ container: ContainerSpec) async throws -> StartedContainer {
        let at = now()
        return try state.withLock { state in
            if let existing = state.containers[container.id], case .running(let pid) = existing.state {
                return StartedContainer(
                    pid: pid, startedAt: existing.startedAt, readiness: Self.readiness(container.service))
            }
            try state.faults.take(.start)
            let image = try SimulatedImage(container.service.storedImage)
            guard state.images[image.text] != nil else {
                throw SimulatedError(
                    .imageNotFound, "image `\(image.text)` was not pulled", hint: "pull it before starting")
            }
            let words = (container.service.entrypoint ?? []) + (container.service.command ?? [])
            if words.first == "missing" {
                throw SimulatedError(.commandNotFound, "the image `\(image.text)` has no command `missing`")
            }
            state.nextProcess += 1
            let pid = state.nextProcess
            state.containers[container.id] = Container(spec: container, state: .running(pid: pid), startedAt: at)
            Self.log(
                TaskLogLine(at: at, stream: .stdout, text: "started \(image.text) \(words.joined(separator: " "))"),
                of: container.task, &state)
            if let status = Self.immediateEnd(words, at) { Self.end(container.id, status, &state) }
            return StartedContainer(pid: pid, startedAt: at, readiness: Self.readiness(container.service))
        }
    }

    /// There are no ports to listen at: only checks count.
    private static func readiness(_ service: ServiceSpec) -> Readiness {
        guard let check = service.health, check.isActive else { return .running }
        return .healthy(check)
    }

    package func probe(_ request: ProbeRequest) async throws -> ProbeResult {
        state.withLock { state in
            guard let container = state.containers[request.container], case .running = container.state else {
                return ProbeResult(.failed, "the container is not running")
            }
            let words = (container.spec.service.entrypoint ?? []) + (container.spec.service.command ?? [])
            return words.first == "ailing"
                ? ProbeResult(.failed, "simulated health check failure") : ProbeResult(.passed)
        }
    }

    /// A program that says its input again, and `exit N`, which ends with that code.
    package func open(_ session: SessionSpec) async throws -> any ContainerSession {
        guard case .run(let program) = session.purpose else {
            throw SimulatedError(.startFailed, "a simulated container has no files or ports")
        }
        return SimulatedProgram(program)
    }

    package func openFiles(below directory: String, _ purpose: FilePurpose, sparse: Bool) async throws
        -> any ContainerSession
    {
        throw SimulatedError(.startFailed, "a simulated node cannot copy files")
    }

    package func stop(_ id: ContainerID, signal: String?, timeoutMilliseconds: Int) async throws {
        let at = now()
        let number = SignalName.number(signal.flatMap(SignalName.normalised) ?? "SIGTERM") ?? 15
        try state.withLock { state in
            try state.faults.take(.stop)
            Self.end(id, ExitStatus(code: 128 + Int(number), outOfMemory: false, at: at), &state)
        }
    }

    /// Ends the container where nothing handles it, as every signal does but for a few.
    package func signal(_ id: ContainerID, _ name: String) async throws -> Bool {
        let at = now()
        let isHarmless = ["SIGCHLD", "SIGCONT", "SIGURG", "SIGWINCH"].contains(name)
        return state.withLock { state in
            guard case .running? = state.containers[id]?.state else { return false }
            guard !isHarmless, let number = SignalName.number(name) else { return true }
            return Self.end(id, ExitStatus(code: 128 + Int(number), outOfMemory: false, at: at), &state)
        }
    }

    /// Nothing reads it here.
    package func rewrite(file place: Int, of id: ContainerID, _ content: SecretBytes) async throws {}

    package func pause(_ id: ContainerID, _ paused: Bool) async throws {
        state.withLock { state in
            guard case .running? = state.containers[id]?.state else { return }
            state.containers[id]?.isPaused = paused
        }
    }

    package func remove(_ id: ContainerID) async throws {
        let at = now()
        try state.withLock { state in
            try state.faults.take(.remove)
            Self.end(id, ExitStatus(code: 137, outOfMemory: false, at: at), &state)
            state.containers[id] = nil
        }
    }

    package func removeFiles(task: TaskID) async throws {}
    package func tasksWithFiles() async throws -> [TaskID] { [] }

    package func containers() async throws -> [ObservedContainer] {
        try state.withLock { state in
            try state.faults.take(.containers)
            return state.containers.values.map {
                var container = ObservedContainer(
                    id: $0.spec.id, task: $0.spec.task, attempt: $0.spec.attempt, state: $0.state,
                    startedAt: $0.startedAt, readiness: Self.readiness($0.spec.service))
                container.isPaused = $0.isPaused
                container.networkOf = $0.spec.networkOf ?? $0.spec.hostContainer?.parts?.task
                return container
            }.sorted(on: \.id)
        }
    }

    /// One process each that does nothing. Nothing is measured, so the interval is not waited for.
    package func usage(of tasks: Set<TaskID>?, over interval: Duration) async throws -> [TaskUsage] {
        state.withLock { state in
            state.containers.values.compactMap { container in
                guard case .running = container.state, tasks?.contains(container.spec.task) ?? true else { return nil }
                return TaskUsage(
                    task: container.spec.task, cpuPercent: 0, memoryBytes: 1 << 20,
                    memoryLimitBytes: container.spec.service.resources.memoryBytes ?? 1 << 30, memoryPeakBytes: 1 << 20,
                    networkReceivedBytes: 0, networkSentBytes: 0, diskReadBytes: 0, diskWrittenBytes: 0, processes: 1,
                    threads: 1)
            }.sorted(on: \.task)
        }
    }

    package func processes(of task: TaskID) async throws -> [TaskProcess] {
        state.withLock { state in
            state.containers.values.compactMap { container in
                guard case .running(let pid) = container.state, container.spec.task == task else { return nil }
                let words = (container.spec.service.entrypoint ?? []) + (container.spec.service.command ?? [])
                return TaskProcess(
                    pid: pid, containerPid: 1, parentPid: 1, user: container.spec.service.user ?? "root", state: "S",
                    cpuMilliseconds: 0, memoryBytes: 1 << 20, threads: 1, startedAt: container.startedAt,
                    command: words.isEmpty ? container.spec.service.image : words.joined(separator: " "))
            }
        }
    }

    package func disk() async throws -> [TaskDisk] {
        state.withLock { state in
            state.logs.map { task, lines in
                TaskDisk(task: task, fileBytes: 0, logBytes: lines.reduce(0) { $0 + Int64($1.text.utf8.count) })
            }.sorted { $0.task < $1.task }
        }
    }

    package func events() -> AsyncStream<RuntimeEvent> {
        let (stream, continuation) = AsyncStream.makeStream(
            of: RuntimeEvent.self, bufferingPolicy: .bufferingNewest(Self.eventsMax))
        let reader = state.withLock { state in
            state.nextReader += 1
            state.eventReaders[state.nextReader] = continuation
            return state.nextReader
        }
        continuation.onTermination = { [weak self] _ in
            // A cancellation calls this under the lock of its task, which a `yield` under our lock also takes.
            Task { [weak self] in _ = self?.state.withLock { $0.eventReaders.removeValue(forKey: reader) } }
        }
        return stream
    }

    private static func immediateEnd(_ words: [String], _ at: Timestamp) -> ExitStatus? {
        guard let first = words.first else { return nil }
        if first == "exit" {
            let code = words.dropFirst().first.flatMap(Int.init) ?? 0
            return ExitStatus(code: code & 255, outOfMemory: false, at: at)
        }
        if first == "oom" { return ExitStatus(code: 137, outOfMemory: true, at: at) }
        return first.hasPrefix("crash") ? ExitStatus(code: 1, outOfMemory: false, at: at) : nil
    }

    @discardableResult
    private static func end(_ id: ContainerID, _ status: ExitStatus, _ state: inout State) -> Bool {
        guard case .running? = state.containers[id]?.state else { return false }
        state.containers[id]?.state = .exited(status)
        for reader in state.eventReaders.values {
            // A full buffer has just dropped its oldest event: the reader has to list again.
            if case .dropped = reader.yield(.exited(id, status)) { reader.yield(.resync) }
        }
        return true
    }

    // MARK: Logs

    package func removeLogs(task: TaskID) async throws {
        // Ended outside of the lock: ending a stream calls back into this object.
        let ended = try state.withLock { state in
            try state.faults.take(.removeLogs)
            state.logs[task] = nil
            let ended = state.logReaders.filter { $0.value.query.task == task }
            for reader in ended.keys { state.logReaders[reader] = nil }
            return ended.values.map(\.lines)
        }
        for lines in ended { lines.finish() }
    }

    package func loggedTasks() async throws -> [TaskID] { state.withLock { $0.logs.keys.sorted() } }

    package func logs(_ query: TaskLogQuery) -> AsyncThrowingStream<TaskLogBatch, any Error> {
        let (stream, continuation) = AsyncThrowingStream.makeStream(
            of: TaskLogBatch.self, throwing: (any Error).self, bufferingPolicy: .bufferingNewest(2 * Self.logLinesMax))
        let reader: Int? = state.withLock { state in
            var lines = state.logs[query.task] ?? []
            lines.removeAll { !query.wants($0) }
            if let tail = query.tail { lines = lines.suffix(tail) }
            if !lines.isEmpty { continuation.yield(TaskLogBatch(lines)) }
            if query.follow { continuation.yield(TaskLogBatch([])) }
            guard query.follow else {
                continuation.finish()
                return nil
            }
            state.nextReader += 1
            state.logReaders[state.nextReader] = (query, continuation)
            return state.nextReader
        }
        if let reader {
            continuation.onTermination = { [weak self] _ in
                // A cancellation calls this under the lock of its task, which a `yield` under our lock also takes.
                Task { [weak self] in _ = self?.state.withLock { $0.logReaders.removeValue(forKey: reader)?.lines } }
            }
        }
        return stream
    }

    private static func log(_ line: TaskLogLine, of task: TaskID, _ state: inout State) {
        var lines = state.logs[task] ?? []
        if lines.count == logLinesMax { lines.removeFirst() }
        lines.append(line)
        state.logs[task] = lines
        for reader in state.logReaders.values where reader.query.task == task && reader.query.wants(line) {
            reader.lines.yield(TaskLogBatch([line]))
        }
    }

    package func info() async -> RuntimeInfo {
        RuntimeInfo(
            kind: "simulated", version: "1", address: "memory", isReady: true,
            conditions: [
                "simulated runtime: no real containers run, and simulated containers are lost when the daemon "
                    + "exits"
            ])
    }
}

extension TaskLogQuery {
    fileprivate func wants(_ line: TaskLogLine) -> Bool {
        guard since.map({ line.at >= $0 }) ?? true, until.map({ line.at <= $0 }) ?? true else { return false }
        return pattern?.matches(line.text) ?? true
    }
}
