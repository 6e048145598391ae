// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import Backend
internal import DaemonSupport
internal import Deploys
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
package import HTTPAPI
internal import Model
internal import Programs
internal import Store
internal import Synchronization

/// Applies a whole import or Helm operation, whatever happens to its client (docs/decisions/0042-one-plan-one-apply.md).
package enum ManifestRoutes {
    private static let bytesMax: Int64 = 32 << 20
    /// A run keeps its request in memory, so few large ones run at a time.
    private static let smallBytesMax: Int = 2 << 20
    private static let smallRuns: FairSlots = FairSlots(of: "imports and Helm operations", slots: 64, perShare: 16)
    private static let largeRuns: FairSlots = FairSlots(of: "large imports and Helm operations", slots: 8, perShare: 2)
    /// By the ID that only the run's client knows.
    private static let running: Mutex<[String: Running]> = Mutex([:])

    private struct Running {
        let reporter: RunReporter
        /// Empty for a Helm operation, which holds the lock of its release instead.
        let importedApps: Set<ObjectKey>
        let task: Task<Void, Never>
    }

    package static func routes(_ backend: NodeBackend) -> [Route] {
        // The audit log has each write of the run.
        var apply = Route(ManifestAPI.apply, isImageWork: true, isAudited: false) { try await start($0, backend) }
        apply.takesFile = true
        apply.archiveBytesMax = bytesMax
        let interrupt = Route(ManifestAPI.interrupt, isAudited: false) { request in
            guard let reporter = running.withLock({ $0[request.names["id"] ?? ""]?.reporter }) else {
                throw Problem(.notFound, "this node has no such run")
            }
            guard reporter.interrupt() else { throw Problem(.conflict, "the run cannot be interrupted now") }
            return HTTPAPI.APIReply(.noContent)
        }
        return [apply, interrupt]
    }

    private static func start(_ request: HTTPAPI.APIRequest, _ backend: NodeBackend) async throws -> HTTPAPI.APIReply {
        var info = stat()
        guard let path = request.archive, stat(path, &info) == 0 else {
            throw Problem(.badRequest, "the request has no body", hint: "use `hivemind helm` or `hivemind import kube`")
        }
        let caller = request.caller, namespace = try request.namespaceFilter()
        let slots = info.st_size > smallBytesMax ? largeRuns : smallRuns
        let slot = try await slots.take(for: caller.share, within: .seconds(30))
        let run = try await CPUShare.value { Result { try read(path) } }.get()
        let grant = try await backend.state.read { try backend.grants.grant(of: caller, in: $0) }
        let transport = LocalTransport(api: request.api, caller: caller, grant: grant, backend: backend)
        let reporter = RunReporter(run)
        var host = ManifestHost(output: StatusOutput(terminal: reporter, isQuiet: run.isQuiet, context: run.context)) {
            Client(transport: transport, namespace: $0 ?? namespace, note: reporter.noteOnce)
        }
        host.isDaemon = true
        host.isDetached = { reporter.isDetached }
        let apps = importedApps(of: run, in: namespace, by: caller)
        await stopDetachedImports(of: apps, reporter)
        running.withLock { [host] all in
            // The task belongs to no request, so neither a closed connection nor a deadline cancels it.
            let task = Task.detached {
                reporter.finish(await result(of: run, on: host, as: caller))
                running.withLock { $0[run.id] = nil }
                slot.release()
            }
            all[run.id] = Running(reporter: reporter, importedApps: apps, task: task)
        }
        var reply = HTTPAPI.APIReply(.ok)
        reply.body = .stream(reporter)
        return reply
    }

    private static func result(of run: ManifestRun, on host: ManifestHost, as caller: Caller) async -> ManifestEvent {
        do {
            try await caller.stream { try await run.perform(on: host) }
            return .succeeded
        } catch {
            let failure = error as? CLIError ?? CLIError(.general, "\(error)", hint: Hints.generic)
            return .failed(exit: failure.exit.rawValue, message: failure.message, hint: failure.hint)
        }
    }

    /// Leaves out other namespaces for a caller who is limited to one, so that it cannot stop their imports.
    private static func importedApps(of run: ManifestRun, in namespace: String?, by caller: Caller) -> Set<ObjectKey> {
        guard case .import(let plan, _) = run.work else { return [] }
        let standard = namespace ?? caller.namespace ?? ObjectKey.defaultNamespace
        let apps = plan.apps.map { ObjectKey(namespace: $0.namespace ?? standard, name: $0.name) }
        return Set(apps.filter { caller.namespace == nil || $0.namespace == caller.namespace })
    }

    /// An import whose client has gone would otherwise overwrite these apps later, with older manifests.
    private static func stopDetachedImports(of apps: Set<ObjectKey>, _ reporter: RunReporter) async {
        let others = running.withLock { Array($0.values) }
        for other in others where other.reporter.isDetached && !other.importedApps.isDisjoint(with: apps) {
            reporter.note("stopping an unfinished import of the same apps")
            other.task.cancel()
            await other.task.value
        }
    }

    private static func read(_ path: String) throws -> ManifestRun {
        let bytes = Array(try Data(contentsOf: URL(filePath: path)))
        do { return try JSON.decodeForeign(ManifestRun.self, from: bytes) } catch is Problem {
            throw Problem(.payloadTooLarge, "the manifests have too many values", hint: "split them")
        } catch {
            throw Problem(
                .badRequest, "the daemon cannot read this request",
                hint: "run `hivemind version` to compare the versions of the daemon and the CLI")
        }
    }
}
