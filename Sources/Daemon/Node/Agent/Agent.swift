// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Glibc
internal import HTTPClient
package import Logging
package import Model
package import Orchestrator
internal import Programs
package import Secrets
internal import ServiceLifecycle
internal import Synchronization

/// The effect rooms of one node, real or simulated.
package struct Effects: Sendable {
    package var runtime: any Runtime
    package var networking: any Networking
    package var volumes: any VolumeDriver
    package var names: any NameService

    package init(runtime: any Runtime, networking: any Networking, volumes: any VolumeDriver, names: any NameService) {
        self.runtime = runtime
        self.networking = networking
        self.volumes = volumes
        self.names = names
    }
}

/// Carries out actions on this node and reports what came of them.
///
/// Values go from one room to the next: a volume's path becomes a mount, an attachment's namespace a field of the
/// container. Nothing is decided here.
package final class Agent: Service {
    private let effects: Effects
    private let files: GivenFiles
    private let sockets: any SocketProvider
    private let publisher: Publisher
    private let log: Logger
    private let report: @Sendable (Observation) -> Void
    private let actions: AsyncStream<Action>
    private let input: AsyncStream<Action>.Continuation
    /// Starts under way, so that one can be given up.
    private let starts = Mutex<[TaskID: Task<Void, Never>]>([:])
    /// More starts at once than this only make each of them slower.
    private let startSlots: FairSlots = FairSlots(of: "starts", slots: 12, perShare: 8)
    /// For starts that may wait for an NFS server, so that they hold up no others.
    private let exportSlots: FairSlots = FairSlots(of: "starts with NFS mounts", slots: 64, perShare: 8)
    /// For starts with a post-start command. Its author decides how long it runs, so these have no common limit.
    private let hookSlots: FairSlots = FairSlots(of: "starts with hooks", slots: .max, perShare: 4)
    /// Each check runs a program in its container.
    private let checkSlots: FairSlots = FairSlots(of: "health checks", slots: 64, perShare: 8)

    private static let firstLookMilliseconds: Int64 = 200

    package init(
        effects: Effects, files: GivenFiles, sockets: any SocketProvider, publisher: Publisher, log: Logger,
        report: @escaping @Sendable (Observation) -> Void
    ) {
        self.effects = effects
        self.files = files
        self.sockets = sockets
        self.publisher = publisher
        self.log = log
        self.report = report
        // Bounded by construction: the reconciler has at most one action under way per task.
        (actions, input) = AsyncStream.makeStream()
    }

    package func perform(_ action: Action) { input.yield(action) }

    package func run() async throws {
        await withDiscardingTaskGroup { group in
            group.addTask { await self.followEvents() }
            group.addTask { await self.followRefusals() }
            for await action in actions.cancelOnGracefulShutdown() {
                switch action {
                // In the order of the actions, so that no start misses its cancellation.
                case .start(let request):
                    let work = Task { await self.startInSlot(request) }
                    starts.withLock { $0[request.task] = work }
                    group.addTask { await self.finish(work, request) }
                case .cancelStart(let task): starts.withLock { $0[task] }?.cancel()
                default: group.addTask { await self.carryOut(action) }
                }
            }
            group.cancelAll()
        }
    }

    private func followEvents() async {
        await withDiscardingTaskGroup { group in
            for await event in effects.runtime.events().cancelOnGracefulShutdown() {
                switch event {
                case .exited(let container, let status):
                    group.addTask { await self.silence(container) }
                    report(.exited(container, status))
                case .outOfMemory(let container, let at): report(.outOfMemory(container, at: at))
                case .resync: report(.resync)
                }
            }
        }
    }

    private func followRefusals() async {
        while !Task.isCancelled {
            let addresses = await effects.networking.refusing()
            if !addresses.isEmpty { report(.refusing(Set(addresses))) }
            guard await Clock.tick(every: .seconds(1)) else { return }
        }
    }

    /// Before every node knows that it is out of service.
    private func silence(_ container: ContainerID) async {
        guard let task = container.parts?.task, task.memberIndex == nil else { return }
        do { try await effects.networking.silence(task: task) } catch {
            log.debug(
                "cannot suppress connection refusals for an exited task",
                metadata: ["task": "\(task)", "error": "\(error)"])
        }
    }

    private func carryOut(_ action: Action) async {
        switch action {
        case .start, .cancelStart: break
        case .stop(let task, let container, let signal, let timeout):
            await attempt("stop", task: task, failed: { .stopFailed(task, container, $0) }) {
                try await self.effects.runtime.stop(container, signal: signal, timeoutMilliseconds: timeout)
                self.report(.stopped(task, container))
            }
        case .probe(let task, let request):
            var result = await probe(request)
            if case .check = request.question { result = await hidingSecrets(in: result, of: task) }
            if request.question == .idle {
                report(.idle(request.container))
            } else if !Task.isCancelled {
                report(.probed(request.container, result))
            }
            log.trace("health check finished", metadata: ["task": "\(task)", "outcome": "\(result.outcome)"])
        case .pause(let task, let container, let isFrozen):
            await attempt(
                isFrozen ? "pause" : "resume", task: task, failed: { .pauseFailed(container, isFrozen, $0) }
            ) {
                try await self.effects.runtime.pause(container, isFrozen)
                self.report(.paused(container, isFrozen))
            }
        case .reload(let request, let index):
            let container = request.container
            await attempt("reload", task: request.task, failed: { .reloadFailed(container, $0) }) {
                for (place, content) in try await self.files.contents(for: request) {
                    try await self.effects.runtime.rewrite(file: place, of: container, content)
                }
                if let signal = request.service.reloadSignal {
                    _ = try await self.effects.runtime.signal(container, signal)
                }
                self.report(.reloaded(container, index: index))
            }
        case .discard(let containers):
            for container in containers {
                await attempt("discard", task: container.parts?.task, failed: { _ in nil }) {
                    try await self.effects.runtime.remove(container)
                }
            }
        case .clean(let task, let containers):
            let members = Set(containers.compactMap { $0.parts?.task }).subtracting([task]).sorted()
            for id in members + [task] {
                files.forget(id)
                sockets.close(for: id)
            }
            await attempt("clean", task: task, failed: { .cleanFailed(task, $0) }) {
                for container in containers { try await self.effects.runtime.remove(container) }
                for member in members { try await self.effects.runtime.removeFiles(task: member) }
                // Side by side: whoever follows a job waits for both.
                async let detached: Void = self.detach(task)
                try await self.effects.runtime.removeFiles(task: task)
                try await detached
                self.report(.cleaned(task))
            }
        case .release(let task, let containers):
            files.forget(task)
            sockets.close(for: task)
            await attempt("release", task: task, failed: { .cleanFailed(task, $0) }) {
                async let detached: Void = self.detach(task)
                for container in containers { try await self.effects.runtime.remove(container) }
                try await detached
                self.report(.cleaned(task))
            }
        case .forgetLogs(let task):
            await attempt("remove logs", task: task, failed: { _ in nil }) {
                try await self.effects.runtime.removeLogs(task: task)
            }
        case .deleteVolume(let key):
            await attempt("delete volume \(key)", task: nil, failed: { .volumeDeleteFailed(key, $0) }) {
                try await self.effects.volumes.delete(key)
                self.report(.volumeDeleted(key))
            }
        case .takeInventory(let token): await takeInventory(token)
        }
    }

    private func probe(_ request: ProbeRequest) async -> ProbeResult {
        do {
            if case .check(.command) = request.question {
                return try await checkSlots.withSlot(for: request.namespace, within: nil) {
                    try await effects.runtime.probe(request)
                }
            }
            return try await HTTPClient.$share.withValue(request.namespace) { try await effects.runtime.probe(request) }
        } catch {
            return ProbeResult(.failed, reason(for: error).message)
        }
    }

    private func hidingSecrets(in result: ProbeResult, of task: TaskID) async -> ProbeResult {
        // The output of a passed check is never shown, so it is not worth a search.
        guard result.outcome != .passed else { return ProbeResult(.passed) }
        var shown = result
        shown.detail = await files.seal.filter(for: task, withVariables: true).hide(in: result.detail)
        return shown
    }

    private func attempt(
        _ what: String, task: TaskID?, failed: (Reason) -> Observation?, _ body: () async throws -> Void
    ) async {
        do {
            try await body()
        } catch {
            let reason = reason(for: error)
            log.warning(
                "action failed; will retry",
                metadata: ["action": "\(what)", "task": "\(task?.raw ?? "-")", "reason": "\(reason.message)"])
            if let observation = failed(reason) { report(observation) }
        }
    }

    private func takeInventory(_ token: UInt64) async {
        while !Task.isCancelled {
            do {
                async let containers = effects.runtime.containers()
                async let attached = effects.networking.attachedTasks()
                async let filed = effects.runtime.tasksWithFiles()
                async let logged = effects.runtime.loggedTasks()
                report(
                    .inventory(
                        Inventory(
                            token: token, containers: try await containers,
                            attached: Set(try await attached).union(try await filed).sorted(),
                            logged: try await logged)))
                return
            } catch {
                log.warning("cannot list the containers on this node; will retry", metadata: ["error": "\(error)"])
                try? await Task.sleep(for: .milliseconds(500))
            }
        }
    }

    // MARK: - Start

    private func finish(_ work: Task<Void, Never>, _ request: StartRequest) async {
        await withTaskCancellationHandler {
            await work.value
        } onCancel: {
            work.cancel()
        }
        // The next attempt may have been asked for already.
        starts.withLock { if $0[request.task] == work { $0[request.task] = nil } }
    }

    /// The number of tasks bounds the waiting work.
    private func slot(for request: StartRequest) async throws -> FairSlots.Slot {
        let namespace: String = request.app.namespace
        let options: ContainerOptions? = request.service.options
        if request.service.mounts.contains(where: { $0.export != nil }) {
            return try await exportSlots.take(for: namespace, within: nil)
        }
        if options?.postStartHooks != nil {
            // A Compose hook often waits for another service, which must be able to start meanwhile.
            return try await hookSlots.take(
                for: "\(namespace)/\(request.app.name)/\(request.service.name)", within: nil)
        }
        return try await (options?.postStart == nil ? startSlots : hookSlots).take(for: namespace, within: nil)
    }

    private func startInSlot(_ request: StartRequest) async {
        do {
            let started = try await HTTPClient.$share.withValue(request.app.namespace) {
                try await prepareAndStart(request)
            }
            // The hooks may be unfinished. The next daemon resumes them only if the task is still starting.
            if request.service.options?.postStartHooks != nil, Task.isShuttingDownGracefully { return }
            report(.started(request.task, attempt: request.attempt, started))
        } catch {
            let reason = reason(for: error)
            if !Task.isCancelled {
                log.warning(
                    "task failed to start",
                    metadata: [
                        "app": "\(request.app)", "service": "\(request.service.name)", "task": "\(request.task)",
                        "code": "\(reason.code.rawValue)", "reason": "\(reason.message)",
                    ])
            }
            report(.startFailed(request.task, attempt: request.attempt, reason))
        }
    }

    private func prepareAndStart(_ given: StartRequest) async throws -> StartedContainer {
        var request = given
        if request.service.imageDigest == nil {
            // Of a schedule: each run takes what the tag means then.
            request.service.imageDigest = try await effects.runtime.resolve(image: request.service.storedImage).digest
        }
        let (image, digest): (String, String) = (request.service.storedImage, request.service.imageDigest ?? "")
        let held: HeldImage? = try? await effects.runtime.held(image: image)
        let isStored: Bool = held?.digest == digest && held?.arrival == nil
        // The registry decides how long a download takes, so it holds no slot.
        if !isStored { try await pull(image, digest: digest, for: request) }
        // The wait for the container's ports needs no CPU, so it holds no slot either.
        return await listening(try await start(request, checkingImage: isStored), request)
    }

    private func pull(_ image: String, digest: String, for request: StartRequest) async throws {
        let watch = Task {
            while await Clock.tick(every: .seconds(2)) {
                for pull in await effects.runtime.pulls() where pull.image == image && pull.isAdvancing == true {
                    report(.pulling(request.task, attempt: request.attempt, pull))
                }
            }
        }
        defer { watch.cancel() }
        try await effects.runtime.pull(image: image, digest: digest)
    }

    /// - Parameter checkingImage: completes the stored image, if necessary, while the network is set up.
    private func start(_ request: StartRequest, checkingImage: Bool) async throws -> StartedContainer {
        let slot: FairSlots.Slot = try await slot(for: request)
        defer { slot.release() }
        let (image, digest): (String, String) = (request.service.storedImage, request.service.imageDigest ?? "")
        async let attachment = attach(request)
        // The first instruction of a container may look up its own name.
        async let published: Void = publisher.settle()
        async let pulled: Void = checkingImage ? effects.runtime.pull(image: image, digest: digest) : ()
        let (mounts, unseeded) = try await mounts(for: request)
        let given = try await files.files(for: request)
        // Containers of earlier attempts use the files that the new one goes on with.
        for container in request.discard { try await effects.runtime.remove(container) }
        try await pulled
        let network = try await attachment
        await published
        try await publisher.awaitLimits(of: request.address)
        try Task.checkCancellation()
        let asking = RunOf(request.service).map { ObjectKey(namespace: request.app.namespace, name: $0.app) }
        let domains = SearchDomains.list(
            for: asking ?? request.app, options: request.service.options, host: await effects.names.searchDomains())
        report(.starting(request.task, attempt: request.attempt))
        var container = ContainerSpec(
            id: request.container, task: request.task, attempt: request.attempt, service: request.service,
            app: request.app, mounts: mounts, files: given, networkNamespace: network?.namespacePath,
            address: request.address,
            nameServers: [AddressRanges.nameServer], searchDomains: domains,
            hostname: Self.hostname(for: request))
        (container.networkOf, container.hostContainer) = (request.networkOf, request.hostContainer)
        container.snapshot = request.isFresh ? request.container.raw : request.origin.raw
        let started = try await startHidingSecrets(container)
        for volume in unseeded { try await effects.volumes.markSeeded(volume) }
        return started
    }

    /// The runtime's errors quote the command, and the output of hooks.
    private func startHidingSecrets(_ container: ContainerSpec) async throws -> StartedContainer {
        do {
            var started = try await effects.runtime.start(container)
            started.hookFailure = started.hookFailure.map {
                SecretFilter(container.files).addingVariables(of: container.service).hide(in: $0)
            }
            return started
        } catch {
            throw AgentError(reason: SecretFilter(container.files).hide(in: reason(for: error)))
        }
    }

    /// As in Docker, a container in the node's network has the node's host name.
    private static func hostname(for request: StartRequest) -> String {
        if let name = request.service.hostname { return name }
        let options: ContainerOptions? = request.service.options
        var bytes: [CChar] = Array(repeating: 0, count: 256)
        guard options?.network == .host || options?.usesHost(.uts) == true, gethostname(&bytes, 255) == 0 else {
            return request.service.generatedHostname(of: request.origin)
        }
        return String(utf8: bytes.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) })
    }

    /// Nil for one that has no address in the cluster.
    private func attach(_ request: StartRequest) async throws -> NetworkAttachment? {
        guard request.service.isInCluster || request.networkOf != nil else { return nil }
        var attachment: AttachmentRequest = .init(task: request.networkOf ?? request.task, address: request.address)
        attachment.macAddress = request.service.options?.macAddress
        return try await effects.networking.attach(attachment)
    }

    /// A member of a pod has no network of its own.
    private func detach(_ task: TaskID) async throws {
        if task.memberIndex == nil { try await effects.networking.detach(task: task) }
    }

    /// Most programs listen a moment after their start. Waiting that long, one report says both that it runs and that
    /// it is ready.
    private func listening(_ started: StartedContainer, _ request: StartRequest) async -> StartedContainer {
        guard case .listening(let listening) = started.readiness else { return started }
        let question = ProbeRequest(
            container: request.container, pid: started.pid,
            address: request.service.isInCluster || request.networkOf != nil
                ? request.address : IPv4Address(value: 127 << 24 | 1),
            question: .listening(listening.ports), timeoutMilliseconds: Self.firstLookMilliseconds)
        var started = started
        started.isListening = await probe(question).outcome == .passed
        return started
    }

    private func mounts(for request: StartRequest) async throws -> (mounts: [ContainerMount], unseeded: [ObjectKey]) {
        var mounts: [ContainerMount] = []
        var unseeded: [ObjectKey] = []
        if request.service.identity != nil {
            mounts.append(
                ContainerMount(
                    kind: .bind(source: files.identities.directory), target: ContainerIdentity.directory, readOnly: true
                ))
        }
        if let socket = request.service.options?.dockerSocket {
            let path: String = try sockets.open(
                socket, for: request.task, app: request.app, service: request.service.name)
            mounts.append(ContainerMount(kind: .bind(source: path), target: socket.target, readOnly: true))
        }
        for mount in request.service.mounts {
            switch mount.source {
            case .volume(let name):
                let key = ObjectKey(namespace: request.app.namespace, name: name)
                let volume = try await effects.volumes.ensure(key)
                // With `nocopy` the volume stays new, so another service's image can still fill it.
                let seeds: Bool = !volume.isSeeded && mount.noCopy != true
                if seeds { unseeded.append(key) }
                mounts.append(
                    ContainerMount(
                        kind: .bind(source: volume.path), target: mount.target, readOnly: mount.readOnly,
                        seedsFromImage: seeds))
            case .bind(let path):
                var status = stat()
                guard stat(path, &status) == 0 else {
                    throw AgentError(
                        reason: Reason(
                            .mountSourceMissing, "bind mount source `\(path)` does not exist on this node",
                            hint: "create the path first, or use a volume: --volume NAME:\(mount.target)"))
                }
                mounts.append(
                    ContainerMount(kind: .bind(source: path), target: mount.target, readOnly: mount.readOnly))
            // The runtime mounts these.
            case .nfs, .emptyDirectory: break
            case .tmpfs(let size):
                mounts.append(
                    ContainerMount(kind: .tmpfs(sizeBytes: size), target: mount.target, readOnly: mount.readOnly))
            }
        }
        return (mounts, unseeded)
    }
}
