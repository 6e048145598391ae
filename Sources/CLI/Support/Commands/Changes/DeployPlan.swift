// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
package import Console
package import Model

extension DeployPlan {
    /// - Parameter command: does it, without `hivemind` and the plan's id; nil for a verb that takes none.
    package func show(_ client: Client, _ output: Output, holding id: String? = nil, next command: String?) async throws
    {
        let answer = try await ask(client, holding: id)
        let plan = answer.value
        try output.show(json: answer.body, names: [plan.id]) { Self.text(plan, $0) }
        for warning in plan.warnings ?? [] { output.note("warning: \(warning.message.printable)") }
        if let command { output.next("\(command) --plan \(plan.id)") }
    }

    // MARK: - For people

    /// The first lines of every plan. The table of changes shows the lesser losses.
    package static func text(_ losses: [DeployLoss]) -> String {
        let lines: [String] = losses.filter(\.isGrave).map { "warning: \($0.message.printable)\n" }
        return lines.isEmpty ? "" : lines.joined() + "\n"
    }

    package static func text(_ plan: AppPlanView, _ style: Style) -> String {
        let isIdle = plan.services.allSatisfy { $0.action == .unchanged && $0.nodes.allSatisfy { $0.starts == 0 } }
        var text = ""
        // Such as new credentials for a backup, which no service reads.
        let others: [SpecChange] = (plan.changes ?? []).filter { isIdle || $0.field.hasPrefix("route ") }
            .filter { change in !plan.services.contains { $0.changes.contains(change) } }
        if isIdle, others.isEmpty {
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
            let rows = plan.services.flatMap(fields) + others.map(row)
            if !rows.isEmpty {
                text += "\n" + Table(["SERVICE", "FIELD", "IS", "WOULD BE"], rows).rendered(style)
            }
        }
        let lines = plan.services.compactMap(missing)
        if !lines.isEmpty { text += "\n" + lines.map { "\($0.printable)\n" }.joined() }
        return Self.text(plan.losses ?? []) + text + "\nplan \(plan.id)\n"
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
        let told = ["image", "replicas", "port ", "route ", "volume "]
        return service.changes.filter { change in
            switch service.action {
            case .removed: false
            case .added: told.contains { change.field == $0 || $0.hasSuffix(" ") && change.field.hasPrefix($0) }
            case .changed, .restarted, .unchanged: true
            }
        }.map(row)
    }

    private static func row(_ change: SpecChange) -> [Cell] {
        [Cell(change.service), Cell(change.field), Cell(change.from, .bad), Cell(change.to, .good)]
    }

    private static func missing(_ service: ServicePlanView) -> String? {
        if let reason = service.image?.reason { return "\(service.name): \(reason.message)" }
        guard service.unplaced > 0, let reason = service.reason else { return nil }
        return "\(service.name): \(reason.message)"
    }
}

extension Terminal {
    /// Prints the losses of a deploy that have not been printed yet.
    package func warn(of losses: [DeployLoss], besides shown: [DeployLoss] = []) {
        for loss in losses where !shown.contains(loss) { note("warning: \(loss.message.printable)") }
    }
}
