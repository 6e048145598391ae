// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
package import Console
package import Model
package import Projects

/// What a deploy would do: asked of the daemon, and shown.
package struct DeployPlan: Sendable {
    package let app: String
    package let request: PutAppRequest
    /// Domains that would lead to it.
    package var routes: [ProjectRoute]

    package init(app: String, request: PutAppRequest, routes: [ProjectRoute] = []) {
        self.app = app
        self.request = request
        self.routes = routes
    }

    /// - Parameter id: of an earlier plan; the daemon refuses when that does not hold any more.
    package func ask(_ client: Client, holding id: String? = nil) async throws -> Answer<AppPlanView> {
        try await client.call(AppAPI.plan, app, query: [("plan", id)], body: request)
    }

    /// Fails as the deploy would fail, and changes nothing.
    /// - Parameter login: offers a local registry login to the cluster; nil in a dry run.
    /// - Returns: nil if the daemon is too old to make plans.
    package func check(
        _ client: Client, holding id: String? = nil, login: LoginHandover?, timeout: Duration
    ) async throws -> AppPlanView? {
        var strict = request
        strict.strict = true
        let ask: @Sendable () async throws -> Answer<AppPlanView> = { [app, strict] in
            try await client.call(AppAPI.plan, app, query: [("plan", id)], body: strict, timeout: timeout)
        }
        do {
            guard let login else { return try await ask().value }
            return try await login.retrying(ask).value
        } catch let error as CLIError {
            // Released wording: daemons up to version 0.2.0 send no cause.
            let isUnknownPath = error.cause == .unknownPath || error.message.hasPrefix("there is nothing at ")
            // Only a daemon without the route for plans answers like this.
            if id == nil, error.exit == .notFound, isUnknownPath { return nil }
            throw await ImageProblem.deployError(error, app: app, client: client)
        }
    }

    /// - Parameter command: does it, without `hivemind` and the plan's id; nil for a verb that takes none.
    package func show(_ client: Client, _ output: Output, next command: String?) async throws {
        let answer = try await ask(client)
        let plan = answer.value
        try output.show(json: answer.body, names: [plan.id]) { Self.text(plan, routes, $0) }
        for warning in plan.warnings ?? [] { output.note("warning: \(warning.message.printable)") }
        if let command { output.next("\(command) --plan \(plan.id)") }
    }

    // MARK: - For people

    package static func text(_ plan: AppPlanView, _ routes: [ProjectRoute], _ style: Style) -> String {
        let isIdle = plan.services.allSatisfy { $0.action == .unchanged && $0.nodes.allSatisfy { $0.starts == 0 } }
        var text = ""
        if isIdle, routes.isEmpty {
            text = "app `\(plan.name)` is up to date: nothing would change\n"
        } else {
            text = Table(
                ["SERVICE", "WOULD BE", "TASKS", "IMAGE", "INTERRUPTION"],
                plan.services.map { service in
                    [
                        Cell(service.name), Cell(service.action.rawValue, paint(service.action)), Cell(tasks(service)),
                        Cell(image(service)), Cell(interruption(service)),
                    ]
                }
            ).rendered(style)
            let rows = plan.services.flatMap(fields)
            if !rows.isEmpty {
                text += "\n" + Table(["SERVICE", "FIELD", "IS", "WOULD BE"], rows).rendered(style)
            }
        }
        let lines =
            plan.services.compactMap(missing)
            + routes.map { "\($0.address) would route to \($0.spec.service ?? plan.name)" }
        if !lines.isEmpty { text += "\n" + lines.map { "\($0.printable)\n" }.joined() }
        return text + "\nplan \(plan.id)\n"
    }

    private static func paint(_ action: ServicePlanView.Action) -> Paint {
        switch action {
        case .added: .good
        case .removed: .bad
        case .changed, .restarted, .unchanged: .plain
        }
    }

    private static let nodesMax = 8

    /// `new on a, b x2; 3 stay`
    package static func tasks(_ service: ServicePlanView) -> String {
        guard service.action != .removed else { return "none" }
        let new = service.nodes.filter { $0.starts > 0 }
        var names = new.prefix(nodesMax).map { $0.starts > 1 ? "\($0.node) x\($0.starts)" : $0.node }
        if new.count > nodesMax { names.append("\(plural(new.count - nodesMax, "more node"))") }
        let staying = service.nodes.reduce(0) { $0 + $1.stays }
        let parts = [
            names.isEmpty ? nil : "new on \(names.joined(separator: ", "))",
            staying == 0 ? nil : staying == 1 ? "1 unchanged" : "\(staying) unchanged",
            service.unplaced == 0 ? nil : "\(service.unplaced) without a node",
        ].compactMap(\.self)
        return parts.isEmpty ? "none" : parts.joined(separator: "; ")
    }

    /// Where the nodes that need it get it from.
    package static func image(_ service: ServicePlanView) -> String {
        guard let image = service.image else { return "-" }
        let words: [(PlacementPlanView.Source, String)] = [
            (.here, "already on the nodes"), (.node, "from another node"), (.registry, "from the registry"),
            (.built, "built first"), (.nowhere, "not available"),
        ]
        let sources = Set(service.nodes.filter { $0.starts > 0 }.map(\.image))
        let text = words.filter { sources.contains($0.0) }.map(\.1).joined(separator: ", ")
        return text.isEmpty ? image.name : "\(image.name), \(text)"
    }

    private static func interruption(_ service: ServicePlanView) -> String {
        let why = service.interruptionReason.map { ": \($0)" } ?? ""
        return switch service.interruption {
        case .none: service.action == .removed ? "service is removed" : "none"
        case .oneByOne: "each replica stops before its replacement starts\(why)"
        case .stoppedFirst: "service stops before its replacement starts\(why)"
        }
    }

    /// Of a new service what others notice; all the rest is in the JSON.
    private static func fields(_ service: ServicePlanView) -> [[Cell]] {
        let told = ["image", "replicas", "port ", "volume "]
        return service.changes.filter { change in
            switch service.action {
            case .removed: false
            case .added: told.contains { change.field == $0 || $0.hasSuffix(" ") && change.field.hasPrefix($0) }
            case .changed, .restarted, .unchanged: true
            }
        }.map { [Cell(service.name), Cell($0.field), Cell($0.from, .bad), Cell($0.to, .good)] }
    }

    private static func missing(_ service: ServicePlanView) -> String? {
        if let reason = service.image?.reason { return "\(service.name): \(reason.message)" }
        guard service.unplaced > 0, let reason = service.reason else { return nil }
        return "\(service.name): \(reason.message)"
    }
}
