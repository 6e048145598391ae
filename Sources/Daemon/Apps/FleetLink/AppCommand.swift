// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import FleetProtocol
internal import FoundationEssentials
internal import HTTPAPI
internal import HTTPTypes
internal import Model

/// A command that changes an app, or its plan: its request, and the state in which it has ended.
struct AppCommand: Sendable {
    enum Progress: Sendable {
        case ended(CommandResult)
        case waiting(String)
        /// The deploy changed nothing, so it ends with the rollout that is already running.
        case rollingOut(String)
    }

    let type: CommandType
    let key: ObjectKey
    private(set) var call: LocalCall
    /// The body of a `project`.
    private(set) var archive: [UInt8]?
    private let replicas: Int?

    /// - Parameters:
    ///   - namespace: for a payload that names none.
    ///   - deployed: the app, if it exists. Only a `deploy` depends on it.
    init(_ offer: Offer, namespace: String, deployed: AppView? = nil) throws(Problem) {
        let payload: AppPayload = try offer.decoded(AppPayload.self)
        let key = ObjectKey(
            namespace: payload.namespace.flatMap { $0.isEmpty ? nil : $0 } ?? namespace, name: payload.name)
        try Validation.name(key.name, kind: "app")
        try Validation.name(key.namespace, kind: "namespace")
        let (path, query): (String, String) = ("/v1/apps/\(key.name)", "?namespace=\(key.namespace)")
        let isPlan: Bool = offer.type == CommandType.plan.rawValue
        switch isPlan ? try offer.decoded(PlanPayload.self).planned() : CommandType(rawValue: offer.type) {
        case .deploy:
            var body: PutAppRequest = try Self.request(try offer.decoded(DeployPayload.self), deployed)
            body.strict = isPlan ? true : nil
            type = .deploy
            call = LocalCall(
                isPlan ? "POST" : "PUT", path + (isPlan ? "/plan" : "") + query, body: try Self.bytes(body))
        case .project:
            let project: ProjectPayload = try offer.decoded(ProjectPayload.self)
            var options: [String] = isPlan ? ["dry_run=true"] : []
            options += (project.profiles ?? []).map { "profile=\(percentEncoded($0))" }
            options += (project.variables ?? [:]).map { "env=\(percentEncoded("\($0.key)=\($0.value)"))" }.sorted()
            type = .project
            call = LocalCall("PUT", (["\(path)/project\(query)"] + options).joined(separator: "&"))
            call.headers[.contentType] = "application/x-tar"
            archive = try project.archiveBytes()
        case .rollback:
            type = .rollback
            call = LocalCall(
                "POST", "\(path)/rollback\(query)\(isPlan ? "&dry_run=true" : "")",
                body: try Self.bytes(RollbackRequest(to: payload.release)))
        case .scale:
            guard let replicas = payload.replicas else {
                throw Problem(.badRequest, "invalid payload: `replicas` is required")
            }
            type = .scale
            call = LocalCall(
                "POST", "\(path)/scale\(query)", body: try Self.bytes(ScaleRequest(service: nil, replicas: replicas)))
        case .delete:
            type = .delete
            call = LocalCall("DELETE", path + query)
        default: throw Problem(.conflict, "the hub has used this id for another command")
        }
        self.key = key
        replicas = payload.replicas
    }

    /// An existing service keeps its name, because routes, volumes and other services refer to it.
    private static func request(_ payload: DeployPayload, _ app: AppView?) throws(Problem) -> PutAppRequest {
        var service: ServiceSpec = try payload.makeService()
        guard let app, app.status != .deleting else { return PutAppRequest(services: [service]) }
        let main: ServiceSpec? =
            (app.services.count == 1 ? app.services.first : app.services.first { $0.name == app.name })?.spec
        if payload.replace == true {
            (service.name, service.replicas) = (main?.name ?? service.name, payload.replicas ?? main?.replicas ?? 1)
            return PutAppRequest(services: [service])
        }
        guard let main else {
            throw Problem(
                .conflict, "app `\(app.name)` has several services, and none has the app's name",
                hint: "deploy its project with --file, or replace all its services with --replace")
        }
        var request: PutAppRequest = PutAppRequest(services: [])
        request.patches = [ServicePatch(service: main.name, fields: try payload.patch(for: main))]
        return request
    }

    var subject: String { "the \(type == .project ? "deploy" : type.rawValue) of `\(key)`" }

    func progress(of operation: OperationView) -> Progress {
        let rollout: RolloutView = operation.rollout
        let failures: [String] = (operation.failures ?? []).map(\.message)
        let cause: String = rollout.reason?.message ?? "reason unknown"
        var result: CommandResult
        switch rollout.state {
        case .running where rollout.rest == nil:
            let wait: String = (rollout.waitsFor ?? rollout.reason).map { "; \($0.message)" } ?? ""
            return .waiting("\(rollout.updated) of \(rollout.total) tasks are updated\(wait)")
        case .running: result = .failure("\(subject) is paused" + (rollout.reason.map { ": \($0.message)" } ?? ""))
        case .succeeded where !failures.isEmpty:
            result = .failure("\(subject) failed: \(failures.joined(separator: "; "))")
        case .succeeded:
            let lines: [String] =
                ["deployed release \(rollout.release) of app `\(key)`"] + PlanLines.of(operation.warnings)
            result = .success(lines.joined(separator: "\n"))
        case .failed: result = .failure("\(subject) failed: \(cause)")
        case .rolledBack: result = .failure("\(subject) failed and was rolled back: \(cause)")
        case .superseded: result = .failure("\(subject) was superseded by a newer change")
        }
        result.metadata = ["operation": .text(rollout.id), "release": .integer(Int64(rollout.release))]
        return .ended(result)
    }

    /// - Parameter app: nil if it does not exist.
    func progress(of app: AppView?) -> Progress {
        guard let app else {
            return .ended(type == .delete ? .success("deleted app `\(key)`") : .failure("app `\(key)` was deleted"))
        }
        let state: String = app.replicas.summary + (app.reason.map { "; \($0.message)" } ?? "")
        if type == .delete {
            // An app that is not being deleted is a new one with the same name.
            return app.status == .deleting ? .waiting(state) : progress(of: nil as AppView?)
        }
        if type != .scale {
            // The request has changed nothing.
            if let rollout = app.rollout, rollout.state == .running { return .rollingOut(rollout.id) }
            return .ended(
                app.status == .failed ? .failure("\(subject) failed: \(state)") : .success("app `\(key)` is up to date")
            )
        }
        let service: ServiceView? = app.services.first { $0.name == key.name } ?? app.services.first
        let counts: ReplicaCounts = service?.replicas ?? app.replicas
        let isStopped: Bool = app.status == .stopped || service?.stopped == true
        guard isStopped || counts.ready >= counts.expected else {
            return app.status == .failed ? .ended(.failure("\(subject) failed: \(state)")) : .waiting(state)
        }
        guard counts.desired == replicas else { return .ended(.failure("\(subject) was superseded by a newer change")) }
        let note: String = isStopped ? "; it is stopped" : ""
        return .ended(.success("scaled app `\(key)` to \(plural(counts.desired, "replica"))\(note)"))
    }

    private static func bytes(_ body: some Encodable) throws(Problem) -> [UInt8] {
        do { return Array(try JSON.encode(body)) } catch { throw Problem(.badRequest, "invalid payload: \(error)") }
    }
}

extension Offer {
    /// The error names the field but not its value, which may be confidential.
    func decoded<Payload: Decodable>(_ type: Payload.Type) throws(Problem) -> Payload {
        func field(_ path: [any CodingKey]) -> String {
            Validation.shown(path.map(\.stringValue).joined(separator: "."))
        }
        do { return try JSON.decodeExact(type, from: Data(payload.utf8)) } catch {
            let fault: String =
                switch error as? DecodingError {
                case .keyNotFound(let key, let context)?: "\(field(context.codingPath + [key])) is required"
                case .valueNotFound(_, let context)?: "\(field(context.codingPath)) is required"
                case .typeMismatch(_, let context)? where context.codingPath.isEmpty: "it is not an object"
                case .typeMismatch(_, let context)?: "\(field(context.codingPath)) has the wrong type"
                default: "a number is out of range"
                }
            throw Problem(.badRequest, "invalid payload: \(fault)")
        }
    }
}
