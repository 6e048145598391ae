// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model
internal import Orchestrator
package import Store

/// Services whose replicas follow what they use.
package struct Autoscaling: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    package func autoscaling(of key: ObjectKey) async throws -> ItemList<AutoscaleView> {
        try await backend.list { view in
            guard try view.app(key) != nil else { throw Apps.unknownApp(key) }
            let services = try view.services(of: key)
            return try view.autoscalers(of: key).map { row in
                AutoscaleView(
                    app: key, service: row.service, row.rule,
                    replicas: services.first { $0.name == row.service }?.replicas ?? 0,
                    reason: try row.fault ?? Self.quotaReason(row, view))
            }
        }
    }

    package func autoscale(_ key: ObjectKey, _ rule: AutoscaleRequest) async throws -> AutoscaleView {
        let service = try await scaledService(of: key, named: rule.service)
        if rule.memoryPercent != nil, service.spec.resources.memoryBytes == nil {
            let named: FixAction.Options = rule.service.map { [("service", $0)] } ?? []
            throw Problem(
                .badRequest, "cannot autoscale on memory: service `\(service.name)` has no memory limit",
                advice: "set a limit: \(FixAction(.appUpdate, key, options: named + [("memory", "256m")]))"
            ).at("memory_percent")
        }
        var rule = rule
        rule.service = nil
        if let name = rule.commandService {
            rule.commandService = name == service.name ? nil : name
            _ = try await scaledService(of: key, named: name)
        }
        if rule.requestsPerSecond != nil || rule.min == 0 && !rule.isWokenByCommand(service.name) {
            try await requireRoute(to: service)
        }
        let change = PutAutoscaler(app: key, service: service.name, rule: rule)
        try await backend.write(.putAutoscaler(change))
        return AutoscaleView(
            app: key, service: service.name, rule, replicas: service.replicas,
            reason: try await commandFault(rule, service))
    }

    /// Whoever sets a command learns at once that it says nothing.
    private func commandFault(_ rule: AutoscaleRequest, _ service: ServiceRow) async throws -> Reason? {
        guard let command = rule.command else { return nil }
        let task = try await backend.state.read { state in
            try AppPicture(state, service.app)?.place(forCommandOf: rule, service.name)
        }
        let reading = await QueueReader(backend: backend).read(
            command, in: task, of: rule.commandService ?? service.name, service.app)
        if case .fault(let reason) = reading { return reason }
        return nil
    }

    package func endAutoscaling(of key: ObjectKey, service: String?) async throws -> UInt64 {
        let name = try await scaledService(of: key, named: service).name
        return try await backend.write(.putAutoscaler(PutAutoscaler(app: key, service: name, rule: nil))).index
    }

    /// Why a service cannot have as many replicas as its rule allows.
    private static func quotaReason(_ row: AutoscalerRow, _ view: StateView) throws -> Reason? {
        let namespace = row.app.namespace
        guard let quota = try view.quota(of: namespace) else { return nil }
        let most = quota.limits.tasksMost(
            of: row.service, app: row.app.name, upTo: row.rule.max, in: try view.use(of: namespace))
        guard most < row.rule.max else { return nil }
        return Reason(
            .waiting,
            "the quota of namespace `\(namespace)` limits service `\(row.service)` to \(plural(most, "replica")); "
                + "its autoscaling maximum is \(row.rule.max)",
            hint: "run `hivemind quota info \(namespace)` to see what uses the quota")
    }

    /// Requests are counted where domains lead to a service, and nowhere else.
    private func requireRoute(to service: ServiceRow) async throws {
        let key = service.app
        guard try await !backend.state.read({ try WebPlan.hasRoute(to: service, $0) }) else { return }
        let create = FixAction(
            .routeCreate, ["DOMAIN"], namespace: key.namespace, options: [("app", key.name)], label: "Add a route",
            needsInput: true)
        throw Problem(
            .badRequest, "cannot autoscale on requests: service `\(service.name)` of app `\(key)` has no route",
            advice: "\(create)"
        ).at("requests_per_second")
    }

    package func scaledService(of key: ObjectKey, named name: String?) async throws -> ServiceRow {
        let services = try await backend.state.read { try $0.services(of: key) }.filter { !$0.removed }
        guard !services.isEmpty else { throw Apps.unknownApp(key) }
        if let name {
            guard let service = services.first(where: { $0.name == name }) else {
                throw Problem(.notFound, "app `\(key)` has no service \(Validation.shown(name))")
                    .about(Problem.Subject(kind: "service", name: name, namespace: key.namespace))
            }
            return service
        }
        guard
            let service = services.first(where: { $0.name == key.name }) ?? (services.count == 1 ? services.first : nil)
        else {
            throw Problem(
                .badRequest, "app `\(key)` has more than one service",
                hint: "specify a service: \(services.map(\.name).joined(separator: ", "))"
            ).at("service")
        }
        return service
    }
}
