// SPDX-License-Identifier: Apache-2.0
package import BaseText
internal import FleetProtocol
package import FoundationEssentials
internal import Idioms
package import Model

// The bodies of the hub's admin API, and their rules.

package struct TokenRequest: Codable, Sendable {
    package var name: String?
    /// The cluster that registers with the token gets these labels. They override its own.
    package var labels: [String: String]?

    package init(name: String?, labels: [String: String]) { (self.name, self.labels) = (name, labels) }
}

package struct CommandRequest: Codable, Sendable {
    package var type: String
    package var payload: JSONValue?
    package var timeoutSeconds: Int?

    package init(type: String, payload: JSONValue?, timeoutSeconds: Int?) {
        (self.type, self.payload, self.timeoutSeconds) = (type, payload, timeoutSeconds)
    }

    /// Rejects a command that no cluster could run.
    /// - Returns: `NAMESPACE/NAME` of the app that the command changes, if it changes one.
    @discardableResult package func validate() throws -> String? {
        try requireRange(timeoutSeconds, 1...86_400, "the timeout in seconds")
        let data = Data((payload ?? [:]).jsonText.utf8)
        switch CommandType(rawValue: type) {
        case .deploy:
            let deploy = try decodeBody(DeployPayload.self, data)
            let app = try Self.app(deploy.name, deploy.namespace)
            _ = try deploy.makeService()
            return app
        case .project:
            let project: ProjectPayload = try decodeBody(ProjectPayload.self, data)
            _ = try project.archiveBytes()
            return try Self.app(project.name, project.namespace)
        case .plan:
            var planned: CommandRequest = self
            planned.type = try decodeBody(PlanPayload.self, data).planned().rawValue
            try planned.validate()
        case .scale, .delete, .rollback:
            let target = try decodeBody(AppPayload.self, data)
            try requireRange(target.release, 1...1_000_000_000, "the release")
            if type == CommandType.scale.rawValue {
                guard let replicas = target.replicas else { throw Problem(.invalidSpec, "`replicas` is missing") }
                try Validation.replicas(replicas)
            }
            return try Self.app(target.name, target.namespace)
        case .command:
            let logs = try decodeBody(LogsPayload.self, data)
            guard logs.type == "logs" else { throw Problem(.invalidSpec, "the `type` of a `command` must be `logs`") }
            if logs.target.type != "pod" { _ = try Self.app(logs.target.name, logs.target.namespace) }
        case .request:
            let call = try decodeBody(RequestPayload.self, data)
            guard ["GET", "POST", "PUT", "PATCH", "DELETE"].contains(call.method), call.path.hasPrefix("/") else {
                throw Problem(.invalidSpec, "a `request` needs an HTTP method and a path that starts with `/`")
            }
        case .getResources: break
        case nil:
            let known = CommandType.allCases.map(\.rawValue).joined(separator: ", ")
            throw Problem(.invalidSpec, "unknown command type \(Validation.shown(type))", hint: "use one of \(known)")
        }
        return nil
    }

    private static func app(_ name: String, _ namespace: String?) throws -> String {
        let namespace = namespace?.nilIfEmpty ?? "default"
        try Validation.name(name, kind: "app")
        try Validation.name(namespace, kind: "namespace")
        return "\(namespace)/\(name)"
    }

    enum CodingKeys: String, CodingKey {
        case type, payload
        case timeoutSeconds = "timeout_seconds"
    }
}

package struct FleetRolloutRequest: Codable, Sendable {
    package var command: CommandRequest
    /// Names or ids, in the order of the rollout.
    package var clusters: [String]
    /// The number of clusters in a stage.
    package var parallel: Int?
    /// The pause between two stages.
    package var delaySeconds: Int?

    package init(command: CommandRequest, clusters: [String], parallel: Int?, delaySeconds: Int?) {
        (self.command, self.clusters, self.parallel, self.delaySeconds) = (command, clusters, parallel, delaySeconds)
    }

    /// - Returns: `NAMESPACE/NAME` of the app.
    @discardableResult package func validate() throws -> String {
        try requireRange(parallel, 1...10_000, "the number of clusters in a stage")
        try requireRange(delaySeconds, 0...86_400, "the delay in seconds")
        guard let app = try command.validate() else {
            throw Problem(
                .invalidSpec, "a rollout needs a `deploy`, `project`, `rollback`, `scale` or `delete` command")
        }
        return app
    }

    /// The stage, from 1, of the cluster at this position.
    package func stage(at position: Int) -> Int { position / (parallel ?? 1) + 1 }

    enum CodingKeys: String, CodingKey {
        case command, clusters, parallel
        case delaySeconds = "delay_seconds"
    }
}

/// Decodes JSON, and names the field that is wrong.
package func decodeBody<Value: Decodable>(_ type: Value.Type, _ data: Data) throws(Problem) -> Value {
    func field(_ path: [any CodingKey]) -> String {
        Validation.shown(path.map { $0.intValue.map(String.init) ?? $0.stringValue }.joined(separator: "."))
    }
    do {
        return try JSON.decodeExact(type, from: data)
    } catch DecodingError.keyNotFound(let key, let context) {
        throw Problem(.badRequest, "the field \(field(context.codingPath + [key])) is missing")
    } catch DecodingError.typeMismatch(_, let context), DecodingError.valueNotFound(_, let context),
        DecodingError.dataCorrupted(let context)
    {
        guard context.codingPath.isEmpty else {
            throw Problem(.badRequest, "the field \(field(context.codingPath)) has an invalid value")
        }
        throw Problem(.badRequest, "the body is not a valid JSON object, or a number in it is out of range")
    } catch {
        throw Problem(.badRequest, "the body is not valid JSON")
    }
}

package func requireRange(_ value: Int?, _ range: ClosedRange<Int>, _ subject: String) throws(Problem) {
    guard let value, !range.contains(value) else { return }
    throw Problem(.invalidSpec, "\(subject) must be between \(range.lowerBound) and \(range.upperBound), not \(value)")
}

/// The rule for names, versions and the keys of labels.
package func requireShortText(_ text: String, _ subject: String) throws(Problem) {
    guard !(1...128).contains(text.utf8.count) || text.unicodeScalars.contains(where: Validation.isControl) else {
        return
    }
    throw Problem(
        .invalidName, "invalid \(subject) \(Validation.shown(text))",
        hint: "use 1 to 128 bytes without control characters")
}

package func requireLabels(_ labels: [String: String]) throws(Problem) {
    try requireRange(labels.count, 0...32, "the number of labels")
    for (key, value) in labels.sorted(on: \.key) {
        try requireShortText(key, "label key")
        if !value.isEmpty { try requireShortText(value, "label value") }
    }
}
