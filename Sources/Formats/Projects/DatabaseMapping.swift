// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Compose
internal import FeatureAPI
internal import Model

/// `x-hivemind: {database: postgres}`, or the long form `{database: {engine: postgres, replicas: 3, synchronous: true}}`.
enum DatabaseMapping {
    /// Turns the service into a database if it has the key.
    static func apply(_ service: Project.Service, to spec: inout ServiceSpec, app: String, _ mounts: MountMapping)
        -> [KeyFinding]
    {
        guard let value = service.database else { return [] }
        let key: String = "\(RouteMapping.key).database"
        var plain: ServiceSpec = spec
        if let data = DatabaseService.dataMount(of: plain) {
            // An anonymous volume or an empty directory gives way to the default volume, whose name is stable.
            var isReplaced: Bool = mounts.anonymous.contains { $0.target == data.target }
            if case .bind(let path) = data.source { isReplaced = mounts.ground.files.isVoid(path) }
            if isReplaced { plain.mounts.removeAll { $0 == data } }
        }
        if service.deploy?.replicas == nil, service.replicas == 1 { plain.replicas = DatabaseService.defaultReplicas }
        var isSynchronous: Bool = true
        do throws(Problem) {
            try DatabaseService.check(engine: value.text ?? value["engine"]?.text ?? "")
            for (name, entry) in value.map?.entries ?? [] where name != "engine" {
                // A value from a variable is text.
                var word: String = entry.text ?? ""
                if case .integer(let number) = entry.content { word = "\(number)" }
                if case .bool(let flag) = entry.content { word = "\(flag)" }
                if name == "replicas", let count = Int(word) {
                    plain.replicas = count
                } else if name == "synchronous", let flag = Bool(word) {
                    isSynchronous = flag
                } else {
                    throw Problem(
                        .invalidSpec, "invalid entry \(Validation.shown(name))",
                        hint: "use engine, replicas (a number) and synchronous (true or false)")
                }
            }
            spec = try DatabaseService.expanded(plain, app: app, isSynchronous: isSynchronous)
        } catch {
            return [
                KeyFinding(
                    .refused, service.name, key, error.detail + (error.hint.map { "; \($0)" } ?? ""), at: value.place)
            ]
        }
        let message: String =
            "runs \(plural(spec.replicas, "replica")) of PostgreSQL with failover and its own health check; "
            + "`\(spec.name)` is the primary, and `\(ServiceSpec.readerName(of: spec.name))` serves reads"
        return [KeyFinding(.honoured, service.name, key, message, at: value.place)]
    }

    /// The value of the key for an export. `deploy.replicas` would make Docker start several servers on one volume.
    static func entry(of spec: ServiceSpec) -> JSONValue? {
        guard DatabaseService.isDatabase(spec) else { return nil }
        let isSynchronous: Bool = DatabaseService.isSynchronous(spec)
        if isSynchronous, spec.replicas == DatabaseService.defaultReplicas { return .text(DatabaseService.engine) }
        return [
            "engine": .text(DatabaseService.engine), "replicas": .integer(Int64(spec.replicas)),
            "synchronous": .bool(isSynchronous),
        ]
    }
}

extension Project.Service {
    var database: Value? { extensions[RouteMapping.key]?["database"] }
}
