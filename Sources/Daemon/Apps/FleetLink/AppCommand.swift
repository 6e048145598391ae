// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import FleetProtocol
internal import FoundationEssentials
internal import HTTPAPI
internal import Model

/// A `deploy`, `scale` or `delete`: its request, and the state in which it has ended.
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
    private let replicas: Int?

    /// - Parameter namespace: for a payload that names none.
    init(_ offer: Offer, namespace: String) throws(Problem) {
        let payload: AppPayload = try offer.decoded(AppPayload.self)
        let key = ObjectKey(
            namespace: payload.namespace.flatMap { $0.isEmpty ? nil : $0 } ?? namespace, name: payload.name)
        try Validation.name(key.name, kind: "app")
        try Validation.name(key.namespace, kind: "namespace")
        let (path, query): (String, String) = ("/v1/apps/\(key.name)", "?namespace=\(key.namespace)")
        switch CommandType(rawValue: offer.type) {
        case .deploy:
            let body = PutAppRequest(services: [try offer.decoded(DeployPayload.self).makeService()])
            type = .deploy
            call = LocalCall("PUT", path + query, body: try Self.bytes(body))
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

    /// Makes a deploy keep the number of replicas of an existing app, unless the payload has one.
    /// - Throws: if the deploy would remove something that a payload cannot describe, and `replace` is not set.
    mutating func adapt(_ offer: Offer, to app: AppView) throws(Problem) {
        guard app.status != .deleting else { return }
        let payload: DeployPayload = try offer.decoded(DeployPayload.self)
        let name: String = key.name
        let main: ServiceView? = app.services.first { $0.name == name } ?? app.services.first
        var lost: [String] = app.services.filter { $0.name != main?.name }.map { "the service `\($0.name)`" }
        if let spec = main?.spec {
            lost += spec.mounts.map { "the mount at `\($0.target)`" }
            lost += (spec.secrets ?? []).map { "the secret `\($0.name)`" }
            lost += (spec.configs ?? []).map { "the config `\($0.name)`" }
        }
        guard lost.isEmpty || payload.replace == true else {
            throw Problem(
                .conflict, "\(subject) would remove \(lost.joined(separator: ", "))",
                hint: "to keep them, update the app on the cluster; to remove them, deploy with --replace")
        }
        var service: ServiceSpec = try payload.makeService()
        service.replicas = payload.replicas ?? main?.spec.replicas ?? 1
        call = LocalCall(
            "PUT", "/v1/apps/\(name)?namespace=\(key.namespace)",
            body: try Self.bytes(PutAppRequest(services: [service])))
    }

    var subject: String { "the \(type.rawValue) of `\(key)`" }

    func progress(of rollout: RolloutView) -> Progress {
        let cause: String = rollout.reason?.message ?? "reason unknown"
        var result: CommandResult
        switch rollout.state {
        case .running where rollout.rest == nil:
            let wait: String = (rollout.waitsFor ?? rollout.reason).map { "; \($0.message)" } ?? ""
            return .waiting("\(rollout.updated) of \(rollout.total) tasks are updated\(wait)")
        case .running: result = .failure("\(subject) is paused" + (rollout.reason.map { ": \($0.message)" } ?? ""))
        case .succeeded: result = .success("deployed release \(rollout.release) of app `\(key)`")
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
        if type == .deploy, let rollout = app.rollout, rollout.state == .running { return .rollingOut(rollout.id) }
        let service: ServiceView? = app.services.first { $0.name == key.name } ?? app.services.first
        let counts: ReplicaCounts = service?.replicas ?? app.replicas
        let isStopped: Bool = app.status == .stopped || service?.stopped == true
        guard isStopped || counts.ready >= counts.expected else {
            return app.status == .failed ? .ended(.failure("\(subject) failed: \(state)")) : .waiting(state)
        }
        if type == .deploy { return .ended(.success("app `\(key)` is up to date")) }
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
