// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Glibc
internal import HopsCluster
internal import HopsFiles
public import HopsModel
public import HopsStorage
internal import Model
internal import Programs
internal import Synchronization

/// Serves the operations of a store over HTTP.
public final class StoreServer: Sendable {
    public struct Settings: Sendable {
        public var isReadOnly = false
        /// For requests that name no project.
        public var project = FeatureStore.defaultProject
        public var uploadBytesMax: Int64 = 32 << 30
        public var jobsMax = 4
        /// The IDs of the operations that need only records and the online store. They never wait for others.
        public var onlineReads: Set<String> = []
        /// The kinds of records that replicas copy.
        public var replicatedKinds: [String] = []
        /// Receives a line for each change and each internal error.
        public var log: @Sendable (String) -> Void = { _ in }

        public init() {}
    }

    private static let requestBytesMax: Int64 = 16 << 20
    public static let ownOperations = [
        ServerOperations.health.info, ServerOperations.projects.info, ServerOperations.run.info,
        ServerOperations.upload.info, ServerOperations.download.info, ServerOperations.beginBackup.info,
        ServerOperations.endBackup.info,
    ]

    private let web = WebServer()
    private let backend: any StoreBackend
    private let settings: Settings
    private let handlers: [String: Handler]
    private let routes: Routes
    private let admission: Admission
    private let runs = Runs()
    private let isStopping = Atomic(false)

    public init(backend: any StoreBackend, handlers: [Handler], settings: Settings) {
        let all = handlers + [Self.recordsHandler(kinds: settings.replicatedKinds)]
        (self.backend, self.settings) = (backend, settings)
        self.handlers = Dictionary(all.map { ($0.info.id, $0) }) { first, _ in first }
        routes = Routes(all.map(\.info) + Self.ownOperations)
        admission = Admission(jobsMax: settings.jobsMax)
        // Without this thread, only the clean-up and the updates of a replica are missing.
        _ = PlainThread.start {
            while sleep(1) == 0 { backend.maintain() }
        }
    }

    /// - Returns: the address with the port that was chosen.
    public func listen(on address: ListenAddress, keys: APIKeys) throws -> ListenAddress {
        precondition(address.isLoopback || !keys.isEmpty, "\(address.url) has no keys")
        var bound = address
        bound.port = try web.listen(address: address.host, port: address.port) { request in
            do { return try self.route(request, keys: keys) } catch { return .respond(WebResponse(error: error)) }
        }
        return bound
    }

    /// Rejects new operations from now on. Clients can still collect replies and results.
    public func beginToStop() {
        isStopping.store(true, ordering: .relaxed)
        _ = admission.release()
    }

    public var isIdle: Bool { web.isIdle && admission.isIdle }

    private func route(_ request: RequestHead, keys: APIKeys) throws -> Reception {
        if request.method == "GET", let page = WebUI.response(for: request) { return .respond(page) }
        if request.method == "GET", request.segments == ["v1", "openapi.json"] {
            let operations = handlers.values.map(\.info).sorted { $0.id < $1.id } + Self.ownOperations
            return .collect(bytesMax: 0) { _ in WebResponse(json: makeOpenAPIDocument(operations)) }
        }
        let candidates = routes.routes(for: request.segments)
        guard let route = candidates.first(where: { $0.info.method.rawValue == request.method }) else {
            let error = HopsError(
                .notFound,
                "this server (hops \(hopsVersion)) has no operation \(request.method) \(request.path.prefix(200))",
                hint: "/v1/openapi.json lists its operations; `hops setup` upgrades a store on a cluster")
            var response = WebResponse(error: error, status: candidates.isEmpty ? 404 : 405)
            let methods = candidates.map(\.info.method.rawValue).joined(separator: ", ")
            if !candidates.isEmpty { response.headers.append(("Allow", methods)) }
            return .respond(response)
        }
        let id = route.info.id
        if isStopping.load(ordering: .relaxed), id != ServerOperations.run.info.id,
            id != ServerOperations.download.info.id, !settings.onlineReads.contains(id)
        {
            throw HopsError(.unreachable, "the server is stopping", hint: "try again in a moment")
        }
        if request.segments[1] == "health" {
            return .respond(WebResponse(json: try Value(encoding: ServerHealth(readOnly: settings.isReadOnly))))
        }
        let caller = try caller(of: request, for: route.info, keys: keys)
        if id == ServerOperations.upload.info.id {
            let name = try route.arguments(of: request, body: []).decode(UploadRequest.self).name ?? "upload"
            let limit = caller.access == .write ? settings.uploadBytesMax : min(settings.uploadBytesMax, 1 << 30)
            return .stream(bytesMax: limit, Upload { [backend] in try backend.beginUpload(name: name, for: caller) })
        }
        return .collect(bytesMax: Self.requestBytesMax) { body in
            let arguments = try route.arguments(of: request, body: body)
            guard self.settings.onlineReads.contains(id), let handler = self.handlers[id] else {
                return try self.respond(to: request, route.info, arguments, caller)
            }
            return WebResponse(json: try self.backend.run(handler, arguments, for: caller) { _ in })
        }
    }

    private func caller(of request: RequestHead, for operation: OperationInfo, keys: APIKeys) throws -> Caller {
        let access = try keys.access(of: request)
        if operation.access == .write, settings.isReadOnly {
            throw HopsError(.denied, "this server is read-only", hint: "send changes to the store's main server")
        }
        if operation.access == .write, access == .read {
            throw HopsError(.denied, "this API key may only read", hint: "use a write key")
        }
        let project =
            try request.parameter("project") ?? request.headers["hops-project"].map { percentDecoded($0) ?? $0 }
        return Caller(
            project: try project.map(FeatureStore.projectName) ?? settings.project,
            user: request.headers["hops-user"].flatMap { percentDecoded($0) }.map { String($0.prefix(63)) } ?? "api",
            access: settings.isReadOnly ? .read : access)
    }

    private func respond(to request: RequestHead, _ operation: OperationInfo, _ arguments: Value, _ caller: Caller)
        throws
        -> WebResponse
    {
        // This must work while held operations have all tickets.
        if operation.id == ServerOperations.endBackup.info.id {
            guard admission.release() else {
                throw HopsError(
                    .conflict, "no backup is in progress, so files may have changed while they were copied",
                    hint: "run `hops backup begin` with a longer --timeout and copy them again")
            }
            return WebResponse(json: .object([]))
        }
        // So must this, because the clients of those operations wait here.
        if operation.id == ServerOperations.run.info.id { return try runs.response(for: arguments.decode()) }
        let ticket = try admission.ticket()
        defer { withExtendedLifetime(ticket) {} }
        switch operation.id {
        case ServerOperations.projects.info.id:
            let names = try [settings.project] + backend.projects().filter { $0 != settings.project }
            return WebResponse(json: .list(names.map(Value.text)))
        case ServerOperations.download.info.id:
            let id = try arguments.decode(DownloadRequest.self).id
            return WebResponse(type: "application/octet-stream") { [backend] write in
                defer { withExtendedLifetime(ticket) {} }
                try backend.download(FileReference(id: id, name: id), for: caller, to: write)
            }
        default: break
        }
        let work: @Sendable (@escaping (JobRun) -> Void) -> WebResponse = { observe in
            defer { withExtendedLifetime(ticket) {} }
            var (response, outcome): (WebResponse, String)
            do {
                (response, outcome) = (WebResponse(json: try self.run(operation, arguments, caller, observe)), "done")
            } catch { (response, outcome) = (WebResponse(error: error), HopsError(wrapping: error).message) }
            if operation.access == .write || response.status >= 500 {
                self.settings.log("\(request.method) \(request.path) (\(caller.project), \(caller.user)): \(outcome)")
            }
            return response
        }
        let preferences = request.headers["prefer"]?.splitBytes(at: ",").map(\.trimmed) ?? []
        guard preferences.contains("respond-async") else { return work { _ in } }
        let seconds = preferences.first { $0.hasBytePrefix("wait=") }.flatMap { Int($0.dropFirst(5)) }
        return try runs.start(waiting: seconds ?? 0, work)
    }

    private func run(
        _ operation: OperationInfo, _ arguments: Value, _ caller: Caller, _ observe: @escaping (JobRun) -> Void
    ) throws -> Value {
        guard let handler = handlers[operation.id] else {
            let seconds = try arguments.decode(BackupRequest.self).seconds ?? 3600
            guard (1...86400).contains(seconds) else {
                throw HopsError(.invalid, "the timeout of a backup must be between 1 second and 24 hours")
            }
            try admission.hold(for: .seconds(seconds))
            return .object([])
        }
        // These only read the catalog, so they can run during a backup.
        let isQuiet = ["/v1/jobs", "/v1/replica"].contains(where: operation.path.hasBytePrefix)
        if isQuiet, operation.access == .read { return try backend.run(handler, arguments, for: caller) { _ in } }
        return try admission.run(operation) { try backend.run(handler, arguments, for: caller, observe: observe) }
    }

    private static func recordsHandler(kinds: [String]) -> Handler {
        Handler(ServerOperations.records) { request, context in
            let (records, revision) = try context.store.cached("replica") {
                let records = try context.store.exportRecords(kinds: kinds)
                return (records, "\(StableHash.of(Value.list(records).jsonBytes))")
            }
            return RecordsReply(revision: revision, records: revision == request.revision ? nil : records)
        }
    }
}
