// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Console
internal import FleetProtocol
internal import FleetServer
internal import Model

/// `--dry-run`: the stages of a rollout, and the plan of each cluster.
struct RolloutPreview: Sendable {
    private struct Step: Codable, Sendable {
        var stage: Int
        var cluster: String
        var status: String
        /// Lines of text, with the losses first.
        var plan: [String]?
        /// Why the cluster would reject the deploy.
        var error: String?
        /// Why the cluster has not made a plan.
        var warning: String?
    }

    let request: FleetRolloutRequest
    let client: HubClient

    func show(_ clusters: [AgentView]) async throws {
        var steps: [Step] = try await client.forEach(clusters) { try await step(of: $0) }
        for index in steps.indices { steps[index].stage = request.stage(at: index) }
        let table: Table = Table(
            ["STAGE", "CLUSTER", "STATUS"], steps.map { [Cell($0.stage), Cell($0.cluster), Cell($0.status)] })
        let plans: [String] = steps.flatMap { step in
            (step.plan ?? []).map { "\(step.cluster): \($0)".printable + "\n" }
        }
        try client.show(Items(steps), names: steps.map(\.cluster)) { style in
            plans.joined() + (plans.isEmpty ? "" : "\n") + table.rendered(style)
        }
        for step in steps {
            guard let warning = step.warning else { continue }
            client.output.terminal.note("warning: no plan for \(step.cluster): \(warning)".printable)
        }
        let errors: [String] = steps.compactMap { step in step.error.map { "\n" + "\(step.cluster): \($0)".printable } }
        guard !errors.isEmpty else { return }
        throw CLIError(
            .deployFailed, "the deploy would fail on \(plural(errors.count, "cluster")):\(errors.joined())",
            hint: "nothing was changed; fix the cause and run the command again")
    }

    private func step(of cluster: AgentView) async throws -> Step {
        var step: Step = Step(stage: 0, cluster: cluster.name, status: cluster.statusText)
        guard CommandType(rawValue: request.command.type)?.hasPlan == true,
            case .object(var payload)? = request.command.payload
        else { return step }
        guard !cluster.revoked, cluster.status != .disconnected else {
            step.warning = "it is \(cluster.statusText)"
            return step
        }
        payload["of"] = .text(request.command.type)
        let plan: CommandRequest = CommandRequest(
            type: CommandType.plan.rawValue, payload: .object(payload), timeoutSeconds: request.command.timeoutSeconds)
        do {
            let command: CommandView = try await client.run(plan, on: cluster)
            step.plan = command.result?.output?.split(separator: "\n").map(String.init)
            if command.state == .expired { step.warning = command.error } else { step.error = command.error }
        } catch let error as CLIError where error.exit == .conflict {
            step.warning = error.message
        }
        return step
    }
}
