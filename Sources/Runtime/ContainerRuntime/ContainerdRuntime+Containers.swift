// SPDX-License-Identifier: Apache-2.0
internal import ContainerdAPI
internal import CoreFoundation  // Either this or Glibc owns C structs, by the order files are compiled in.
internal import FoundationEssentials
internal import GRPCCore
internal import Glibc
internal import Logging
public import Model
internal import Programs
internal import SwiftProtobuf
internal import Synchronization
internal import Workers

/// Keys of the labels on our container records.
enum ContainerLabel {
    static let task = "hivemind/task"
    static let attempt = "hivemind/attempt"
    static let app = "hivemind/app"
    static let namespace = "hivemind/namespace"
    static let service = "hivemind/service"
    static let stopSignal = "hivemind/stop-signal"
    /// Milliseconds.
    static let stopTimeout = "hivemind/stop-timeout"
    /// The start of the machine since which it was made.
    static let boot = "hivemind/boot"
    /// The task whose network or other namespaces it has.
    static let networkOf = "hivemind/network-of"
    /// Variables to expand in probe commands, one on each line.
    static let expand = "hivemind/expand"
    /// The words of the pre-stop command, separated by NUL.
    static let preStop = "hivemind/pre-stop"
    /// The pre-stop hooks, as JSON.
    static let preStopHooks = "hivemind/pre-stop-hooks"
}

extension ContainerdRuntime {
    // MARK: Start

    public func start(_ container: ContainerSpec) async throws -> StartedContainer {
        try await startDelays.wait(for: container.task)
        guard let hooks = container.service.options?.postStartHooks else { return try await startProcess(container) }
        var started: StartedContainer
        if files.nextHook(of: container.id) != nil, let pid = try await runningPID(of: container.id) {
            started = StartedContainer(pid: pid, startedAt: Self.now(), readiness: files.readiness(of: container.id))
        } else {
            started = try await startProcess(container)
        }
        started.hookFailure = try await explaining("run the post_start hooks of container `\(container.id)`") {
            do { return try await runPostStartHooks(hooks, of: container) } catch {
                guard Task.isCancelled else { throw error }
                // The container runs, so it must be stopped gracefully. After a shutdown the next daemon resumes the hooks.
                return nil
            }
        }
        return started
    }

    /// Four calls to containerd: snapshot and record side by side, then the task, then its start.
    private func startProcess(_ container: ContainerSpec) async throws -> StartedContainer {
        try await supervised?.waitUntilCurrent()
        await reserve.lend(for: .start)
        // A shim that was killed leaves them, and containerd then refuses the name.
        if remains.exist(container.id.raw), try await running(container.id) == nil { try await remove(container.id) }
        do {
            return try await launch(container)
        } catch let error as RPCError where error.code == .alreadyExists {
            // Left by a crash. What runs is what was asked for: ids are never used for anything else.
            if let running = try await running(container.id) { return running }
            try await remove(container.id)
            do { return try await launch(container) } catch {
                throw StartFailure.make(error, container: container)
            }
        } catch {
            throw StartFailure.make(error, container: container)
        }
    }

    private func running(_ id: ContainerID) async throws -> StartedContainer? {
        guard let found = try await containers().first(where: { $0.id == id }), case .running(let pid) = found.state
        else { return nil }
        return StartedContainer(
            pid: pid, startedAt: found.startedAt ?? Self.now(), readiness: found.readiness)
    }

    /// - Throws: `alreadyExists` as it came. After any other error, nothing is left behind.
    private func launch(_ given: ContainerSpec) async throws -> StartedContainer {
        let reference = given.service.image
        guard let digest = given.service.imageDigest else {
            throw RuntimeError(
                .imageInvalid, "image `\(reference)` was not resolved to a digest before the container started")
        }
        let image = try await images.unpacked(image: reference, digest: digest)
        let (whole, exports) = try await nfs.mount(for: given)
        defer { for export in exports { export.detach() } }
        try files.write(whole)
        defer { SubPathMount.detachAll(in: files.directory(given.id)) }
        try await deliver(FileDelivery.alone(of: whole), of: whole.app, for: nil)
        let container = Self.limitingBackgroundWork(try await withPodMounts(whole, image: image.config))
        var readiness = Readiness.of(container.service, image.config)
        // The main container of a pod waits for the published ports, whichever container listens on them.
        if container.task.memberIndex != nil, case .listening = readiness { readiness = .running }
        if container.service.standalone != nil, case .listening = readiness { readiness = .running }
        try files.write(readiness, of: container.id)
        try TaskFiles.makeDirectories("\(logStore.directory)/\(container.task.raw)")
        // With the new one, five attempts stay.
        if container.attempt > 0 { await logStore.prune(task: container.task, keepingAttempts: 4) }
        let spec = OCISpec(container: container, image: image.config, host: host, filesDirectory: "", node: "")
        let program: String = (try? spec.arguments().first) ?? ""
        do {
            let mounts = try await makeRecord(container, image: image, program: spec.program())
            try await giveVolumes(whole.mounts + container.mounts, toGroupOf: container.service)
            var create = Containerd_Services_Tasks_V1_CreateTaskRequest()
            create.containerID = container.id.raw
            create.rootfs = mounts
            create.stdout = logURI(container)
            create.stderr = create.stdout
            var held: [Int32] = []
            defer { for file in held { close(file) } }
            if container.service.attach == .console {
                let directory = files.directory(container.id)
                create.stdin = try OpenTerminal.make(in: directory)
                create.stdout += "&terminal=\(Self.escaped(OpenTerminal.path(in: directory)))"
                create.stderr = ""
                create.terminal = true
            } else if container.service.standalone?.hasInput == true {
                (create.stdin, create.stdout, create.stderr) = try makePipes(for: container, holding: &held)
            } else if let mode = container.service.attach {
                (create.stdin, create.stdout, create.stderr) = try consoles.make(
                    container.id, in: files.directory(container.id), hasTerminal: mode == .terminal,
                    isKept: container.service.restart != .no)
                create.terminal = mode == .terminal
            }
            let pid = try await uninterrupted { [client, create] in try await client.call(TasksRPC.create, create).pid }
            shims.created(container.id, pid: Int32(bitPattern: pid))
            nfs.hold(exports, for: container.id)
            if container.service.resources.reservedMemoryBytes != nil { groups.protectReservations() }
            if container.service.options?.postStartHooks != nil { try files.setNextHook(0, of: container.id) }
            var start = Containerd_Services_Tasks_V1_StartRequest()
            start.containerID = container.id.raw
            // Whoever gives up now has to hear that it began: what is to run once would run again elsewhere.
            try await uninterrupted { [client, start] in _ = try await client.call(TasksRPC.start, start) }
            let startedAt = Self.now()
            try await runPostStart(of: container)
            return StartedContainer(pid: Int32(bitPattern: pid), startedAt: startedAt, readiness: readiness)
        } catch let error as RPCError where error.code == .alreadyExists {
            shims.abandon(container.id)
            throw error
        } catch {
            shims.abandon(container.id)
            // Also when the caller was cancelled: a half made container must not stay.
            await Task.detached { [self] in
                do {
                    try await remove(container.id)
                    // A task that has run keeps what it wrote.
                    if container.attempt == 0, container.service.standalone == nil {
                        try await deleteSnapshot(container.task.raw)
                    }
                } catch {
                    log.warning(
                        "cannot clean up partially created container",
                        metadata: ["container": "\(container.id)", "error": "\(error)"])
                }
            }.value
            throw StartFailure.make(error, container: container, program: program)
        }
    }

    private static func limitingBackgroundWork(_ given: ContainerSpec) -> ContainerSpec {
        guard given.service.isBackground else { return given }
        var container: ContainerSpec = given
        let spare: Int64 = NodeMemory.read().spareBytes()
        container.service.resources.memoryBytes = min(given.service.resources.memoryBytes ?? .max, spare)
        return container
    }

    /// Makes snapshot and container record. The first container of an image has to look into it for its users, and so
    /// does one with another program or a fresh volume; all others need not wait for the snapshot.
    private func makeRecord(_ container: ContainerSpec, image: UnpackedImage, program: ProgramCheck) async throws
        -> [Containerd_Types_Mount]
    {
        // As with a bind mount, the copied files take the place of those in the image.
        let delivered = FileDelivery.all(of: container).map(\.directory)
        let seeds = container.mounts.compactMap { mount -> ImageRoot.Seed? in
            guard mount.seedsFromImage, case .bind(let source) = mount.kind, !delivered.contains(source) else {
                return nil
            }
            return ImageRoot.Seed(volume: source, target: mount.target)
        }
        if seeds.isEmpty, let (users, programs) = seen.withLock({ $0[image.topChainID] }), programs.contains(program) {
            async let mounts = Result.of { [self] in try await prepareSnapshot(container.snapshot, image: image) }
            async let record = Result.of { [self] in try await createRecord(container, image: image, users: users) }
            let result = await (mounts, record)
            // A leftover of either is told apart from all other failures: it decides what follows.
            if case .failure(let error as RPCError) = result.1, error.code == .alreadyExists { throw error }
            let prepared = try result.0.get()
            try result.1.get()
            return prepared
        }
        let mounts = try await prepareSnapshot(container.snapshot, image: image)
        let users = try await Worker.$share.withValue(container.app.namespace) {
            try await look(container, program, image: image, mounts: mounts, seeds: seeds)
        }
        try await createRecord(container, image: image, users: users)
        return mounts
    }

    private func look(
        _ container: ContainerSpec, _ program: ProgramCheck, image: UnpackedImage, mounts: [Containerd_Types_Mount],
        seeds: [ImageRoot.Seed]
    ) async throws -> UserDatabase {
        let known = seen.withLock { $0[image.topChainID]?.users }
        // Among its files, so that a crash in between leaves nothing that is not removed with them.
        let mountPoint = files.mountPoint(container.id)
        try TaskFiles.makeDirectories(mountPoint)
        defer { rmdir(mountPoint) }
        let users = try await ImageRoot(mounts: mounts, mountPoint: mountPoint).look(
            program: program, users: known, user: container.service.user(in: image.config), seeds: seeds)
        guard users.isSmall else { return users }
        seen.withLock { seen in
            if seen.count >= 256 { seen = [:] }
            let programs = seen[image.topChainID]?.programs ?? []
            seen[image.topChainID] = (users, (programs.count < 64 ? programs : []).union([program]))
        }
        return users
    }

    /// What the containers of a task write outside of volumes: each goes on where the one before ended, as in Docker.
    func prepareSnapshot(_ key: String, image: UnpackedImage) async throws -> [Containerd_Types_Mount] {
        var request = Containerd_Services_Snapshots_V1_PrepareSnapshotRequest()
        request.snapshotter = configuration.snapshotter
        request.key = key
        request.parent = image.topChainID
        // No record names it between two containers.
        request.labels = ["containerd.io/gc.root": Self.now().description, ContainerLabel.task: key]
        do {
            return try await uninterrupted { [client, request] in
                try await client.call(SnapshotsRPC.prepare, request).mounts
            }
        } catch let error as RPCError where error.code == .alreadyExists {
            var known = Containerd_Services_Snapshots_V1_MountsRequest()
            known.snapshotter = configuration.snapshotter
            known.key = key
            return try await client.call(SnapshotsRPC.mounts, known).mounts
        }
    }

    private func createRecord(_ container: ContainerSpec, image: UnpackedImage, users: UserDatabase) async throws {
        let service = container.service
        let text = service.user(in: image.config)
        var user = try users.resolve(text)
        if user.uid == 0, service.options?.nonRoot == true {
            throw RuntimeError(
                .userNotFound, "the container has runAsNonRoot, but its user is root", hint: "set runAsUser")
        }
        for group in service.options?.groupAdd ?? [] {
            let gid = try users.group(group)
            if !user.additionalGids.contains(gid) { user.additionalGids.append(gid) }
        }
        try memory.write(container, for: user)
        try await deliver(FileDelivery.all(of: container), of: container.app, for: user)
        try FileDelivery.handOverFiles(of: container, to: user)
        let edits = try NamedDevices.edits(for: service, user: user, in: configuration.deviceDirectories)
        user.additionalGids += edits.groups.filter { !user.additionalGids.contains($0) }
        try checkPropagation(of: service)
        let shared: SharedNamespaces = try await sharedNamespaces(of: container)
        var document = try OCISpec(
            container: container, image: image.config, user: user, host: host,
            filesDirectory: files.directory(container.id), memoryDirectory: memory.directory(container.id),
            devices: DeviceFiles.of(service) + edits.devices, edits: edits, node: groups.place.own,
            shared: shared, disks: DeviceFiles.disks(of: service)
        ).document()
        document.annotations?[SharedShims.annotation] = try await shims.join(container)
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.withoutEscapingSlashes]

        var options = Containerd_Runc_V1_Options()
        // runc's own default is shared by every containerd of the machine.
        options.root = "\(configuration.dataDirectory)/runc"
        // The two write the weights of disks to different files, and `CgroupFacts` knows those of runc.
        if document.linux.resources.blockIO == nil { options.binaryName = host.crun ?? "" }

        var request = Containerd_Services_Containers_V1_CreateContainerRequest()
        request.container.id = container.id.raw
        request.container.image = service.image
        request.container.snapshotter = configuration.snapshotter
        request.container.snapshotKey = container.snapshot
        request.container.labels = [
            ContainerLabel.task: container.task.raw,
            ContainerLabel.attempt: "\(container.attempt)",
            ContainerLabel.app: container.app.name,
            ContainerLabel.namespace: container.app.namespace,
            ContainerLabel.service: service.name,
        ]
        if let signal = service.stopSignal ?? image.config.stopSignal {
            request.container.labels[ContainerLabel.stopSignal] = signal
        }
        request.container.labels[ContainerLabel.boot] = configuration.boot
        if let host = container.networkOf ?? container.hostContainer?.parts?.task {
            request.container.labels[ContainerLabel.networkOf] = host.raw
        }
        request.container.runtime.name = "io.containerd.runc.v2"
        // By hand: the library's own packing adds a prefix containerd 1.6 does not know.
        request.container.runtime.options.typeURL = Containerd_Runc_V1_Options.protoMessageName
        request.container.runtime.options.value = try options.serializedData()
        request.container.spec.typeURL = "types.containerd.io/opencontainers/runtime-spec/1/Spec"
        request.container.spec.value = try encoder.encode(document)
        try await uninterrupted { [client, request] in _ = try await client.call(ContainersRPC.create, request) }
    }

    private func deliver(_ deliveries: [FileDelivery], of app: ObjectKey, for user: OCIDocument.User?) async throws {
        for delivery in deliveries {
            let result = await Blocking.runLong { Result { () throws(RuntimeError) in try delivery.run(for: user) } }
            for path in try result.get() {
                log.warning(
                    """
                    kept a file that a container modified; the new version has the suffix \
                    \(FileDelivery.conflictSuffix)
                    """,
                    metadata: ["app": "\(app)", "file": "\(delivery.directory)/\(path)"])
            }
        }
    }

    private func logURI(_ container: ContainerSpec) -> String {
        let path = logStore.path(task: container.task, attempt: container.attempt)
        let size = LogSize(container.service.options?.logSize)
        let hasClients: Bool = container.service.standalone != nil || !container.service.storesLogs
        return "binary://\(Self.escaped(logProgram))?path=\(Self.escaped(path))"
            + "&max_bytes=\(size.fileBytes)&files=\(size.files)"
            + (hasClients ? "&clients=\(Self.escaped(clientDirectory(container.task)))" : "")
    }

    /// For output that containerd does not hand to the log program.
    /// - Parameter terminal: whose output it is, as in `logURI`; nil for pipes.
    func logWriter(of id: ContainerID, terminal: String?) throws(RuntimeError) -> TaskLogWriter {
        guard let (task, attempt) = id.parts else {
            throw RuntimeError(.internal, "container `\(id)` has no process in containerd")
        }
        var arguments = ["path", logStore.path(task: task, attempt: attempt)]
        let size = files.logSize(of: id)
        arguments += ["max_bytes", "\(size.fileBytes)", "files", "\(size.files)"]
        if let terminal { arguments += ["terminal", terminal] }
        return try TaskLogWriter(program: logProgram, arguments)
    }

    /// Percent-encoded but for slashes.
    static func escaped(_ path: String) -> String { percentEncoded(path, keeping: "/") }

    public func rewrite(file place: Int, of id: ContainerID, _ content: SecretBytes) async throws {
        try memory.rewrite(place, of: id, content.bytes)
    }

    // MARK: Stop and remove

    public func stop(_ id: ContainerID, signal: String?, timeoutMilliseconds: Int) async throws {
        try await explaining("stop container `\(id)`") {
            let number = try await stopSignal(id, signal)
            let timeoutMilliseconds = await runPreStop(of: id, withinMilliseconds: timeoutMilliseconds)
            guard try await send(number, to: id) else { return }
            if try await hasExited(id, within: .milliseconds(max(0, timeoutMilliseconds))) { return }
            guard try await send(Signal.kill, to: id) else { return }
            try await requireExit(id)
        }
    }

    public func signal(_ id: ContainerID, _ name: String) async throws -> Bool {
        try await explaining("send \(name) to container `\(id)`") {
            guard let number = Signal.number(name) else { throw RuntimeError(.internal, "unknown signal `\(name)`") }
            return try await send(number, to: id)
        }
    }

    private func stopSignal(_ id: ContainerID, _ given: String?) async throws -> UInt32 {
        var text = given
        if text == nil {
            var request = Containerd_Services_Containers_V1_GetContainerRequest()
            request.id = id.raw
            do {
                text = try await client.call(ContainersRPC.get, request).container.labels[ContainerLabel.stopSignal]
            } catch let error as RPCError where error.code == .notFound {}
        }
        guard let text else { return Signal.terminate }
        if let number = Signal.number(text) { return number }
        log.warning(
            "unknown stop signal, sending SIGTERM instead", metadata: ["container": "\(id)", "signal": "\(text)"])
        return Signal.terminate
    }

    /// False when there is no process any more.
    private func send(_ signal: UInt32, to id: ContainerID) async throws -> Bool {
        await reserve.release(id)
        var request = Containerd_Services_Tasks_V1_KillRequest()
        request.containerID = id.raw
        request.signal = signal
        do {
            _ = try await client.call(TasksRPC.kill, request)
            return true
        } catch let error as RPCError where error.code == .notFound {
            return false
        } catch let error as RPCError where error.code == .failedPrecondition || error.code == .unknown {
            // Some versions say so of a process that ended a moment ago.
            if try await hasEnded(id) { return false }
            throw error
        }
    }

    private func hasEnded(_ id: ContainerID) async throws -> Bool {
        var request = Containerd_Services_Tasks_V1_GetRequest()
        request.containerID = id.raw
        do {
            let status = try await client.call(TasksRPC.get, request).process.status
            // Frozen processes hear of no signal, and under cgroups v1 not even of SIGKILL.
            if status == .paused { try await pause(id, false) }
            return status == .stopped
        } catch let error as RPCError where error.code == .notFound {
            return true
        }
    }

    /// The event wakes it; questions in growing intervals make up for one that was lost.
    private func hasExited(_ id: ContainerID, within limit: Duration) async throws -> Bool {
        let deadline = ContinuousClock.now + limit
        var interval = Duration.milliseconds(100)
        while true {
            let left = ContinuousClock.now.duration(to: deadline)
            guard left > .zero else { return try await hasEnded(id) }
            await hub.waitForExit(id, atMost: min(interval, left))
            try Task.checkCancellation()
            if try await hasEnded(id) { return true }
            interval = min(interval * 2, .seconds(1))
        }
    }

    private func requireExit(_ id: ContainerID) async throws {
        guard try await hasExited(id, within: .seconds(30)) else {
            throw RuntimeError(
                .deadlineExceeded, "container `\(id)` is still running 30 s after SIGKILL",
                hint: "check for a process that is stuck in the kernel: `ps -eo pid,stat,wchan:30,cmd`")
        }
    }

    public func remove(_ id: ContainerID) async throws {
        try await explaining("remove container `\(id)`") {
            try await shims.leave(id)
            try await deleteTask(id)
            await reserve.lend(for: .recovery)
            try await remains.clear(id.raw)
            async let record = Result.of { [self] in try await deleteRecord(id) }
            // A container of a pod has one of its own.
            async let snapshot = Result.of { [self] in try await deleteSnapshot(id.raw) }
            let results = await (record, snapshot)
            consoles.forget(id)
            nfs.release(id)
            try files.remove(id)
            try memory.remove(id)
            try results.0.get()
            try results.1.get()
            hub.forget(id)
        }
    }

    public func removeFiles(task: TaskID) async throws {
        await reserve.lend(for: .recovery)
        try await explaining("remove the files of task `\(task)`") { try await deleteSnapshot(task.raw) }
        try await Blocking.runLong { [self] in Result { try emptyDirectories.remove(of: task) } }.get()
    }

    public func tasksWithFiles() async throws -> [TaskID] {
        try await explaining("list task files") {
            let tasks = try await snapshotKeys().filter { !$0.contains(".") }.map { TaskID($0) }
            return Set(tasks).union(emptyDirectories.tasks()).sorted()
        }
    }

    func snapshotKeys() async throws -> [String] {
        var request = Containerd_Services_Snapshots_V1_ListSnapshotsRequest()
        request.snapshotter = configuration.snapshotter
        request.filters = ["labels.\"\(ContainerLabel.task)\""]
        return try await client.stream(SnapshotsRPC.list, request) { response in
            var keys: [String] = []
            for try await part in response.messages { keys += part.info.map(\.name) }
            return keys
        }
    }

    private func deleteTask(_ id: ContainerID) async throws {
        var request = Containerd_Services_Tasks_V1_DeleteTaskRequest()
        request.containerID = id.raw
        do {
            _ = try await client.call(TasksRPC.delete, request)
        } catch let error as RPCError where error.code == .notFound {
            return
        } catch let error as RPCError where error.code == .failedPrecondition || error.code == .unknown {
            if try await send(Signal.kill, to: id) { try await requireExit(id) }
            do { _ = try await client.call(TasksRPC.delete, request) } catch let error as RPCError
                where error.code == .notFound
            {}
        }
    }

    private func deleteRecord(_ id: ContainerID) async throws {
        var request = Containerd_Services_Containers_V1_DeleteContainerRequest()
        request.id = id.raw
        do { _ = try await client.call(ContainersRPC.delete, request) } catch let error as RPCError
            where error.code == .notFound
        {}
    }

    func deleteSnapshot(_ key: String) async throws {
        var request = Containerd_Services_Snapshots_V1_RemoveSnapshotRequest()
        request.snapshotter = configuration.snapshotter
        request.key = key
        do { _ = try await client.call(SnapshotsRPC.remove, request) } catch let error as RPCError
            where error.code == .notFound
        {}
    }

    // MARK: List

    public func containers() async throws -> [ObservedContainer] {
        try await explaining("list containers") {
            async let listed = client.call(ContainersRPC.list, .init())
            async let tasks = client.call(TasksRPC.list, .init())
            let processes = try await Dictionary(tasks.tasks.map { ($0.id, $0) }) { first, _ in first }
            // The reconciler would resume them.
            let lent: Set<ContainerID> = await reserve.paused
            return try await listed.containers.compactMap { record -> ObservedContainer? in
                guard let task = record.labels[ContainerLabel.task],
                    let attempt = record.labels[ContainerLabel.attempt].flatMap(Int.init)
                else { return nil }
                let id = ContainerID(record.id)
                var container = ObservedContainer(
                    id: id, task: TaskID(task), attempt: attempt, state: state(of: id, processes[record.id]),
                    startedAt: Timestamp(protobuf: record.createdAt), readiness: files.readiness(of: id))
                container.isPaused = [.paused, .pausing].contains(processes[record.id]?.status) && !lent.contains(id)
                container.isOfEarlierBoot = record.labels[ContainerLabel.boot].map { $0 != configuration.boot } ?? false
                container.networkOf = record.labels[ContainerLabel.networkOf].map { TaskID($0) }
                return container
            }.sorted { $0.id < $1.id }
        }
    }

    private func state(of id: ContainerID, _ process: Containerd_V1_Types_Process?) -> ObservedContainer.State {
        guard let process else { return .created }
        switch process.status {
        case .created: return .created
        case .stopped:
            let code = Int(process.exitStatus)
            let killed =
                code == 137
                && (hub.wasOutOfMemory(id) || groups.wasOutOfMemory(id))
            return .exited(ExitStatus(code: code, outOfMemory: killed, at: Timestamp(protobuf: process.exitedAt)))
        // A shim that did not answer in time has no state: what was alive is taken to be alive.
        // A start with unfinished hooks is not complete: the next daemon calls `start` again, which resumes them.
        default: return files.nextHook(of: id) == nil ? .running(pid: Int32(bitPattern: process.pid)) : .created
        }
    }

    /// Removes what a crash left between a record and the snapshot or files that go with it. Before any start: files
    /// are written ahead of their record.
    func removeOrphans() async throws {
        try await explaining("clean up after a crash") {
            let records = try await client.call(ContainersRPC.list, .init()).containers
            let ids = Set(records.map(\.id))
            for id in try files.all() where !ids.contains(id.raw) {
                log.info("removed orphaned container files", metadata: ["container": "\(id)"])
                try files.remove(id)
            }
            nfs.removeOrphans()
            removeClientPipes()
            for id in memory.all() where !ids.contains(id.raw) { try memory.remove(id) }
            // Those of a task, without a dot in their name, wait for its next container.
            let known = Set(records.map(\.snapshotKey))
            for key in try await snapshotKeys() where key.contains(".") && !known.contains(key) {
                log.info("removed orphaned container snapshot", metadata: ["snapshot": "\(key)"])
                try await deleteSnapshot(key)
            }
        }
    }

    static func now() -> Timestamp { Timestamp(milliseconds: WallClock.now) }
}

extension Result where Success: Sendable, Failure == any Error {
    /// The outcome of `body`, so that two calls side by side can both be awaited before either's failure counts.
    static func of(_ body: @Sendable () async throws -> Success) async -> Result {
        do { return .success(try await body()) } catch { return .failure(error) }
    }
}
