// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

extension NodeBackend {
    /// So many of those before it are named.
    private static let namedMax = 10

    /// Why a job has yet to start, does not get on or ended as it did.
    func whyJob(_ key: ObjectKey) async throws -> WhyView {
        if let name = InstallationJob.model(of: key.name) {
            return Installations.why(try await weights(ObjectKey(namespace: key.namespace, name: name)))
        }
        let job = try await job(key)
        let id = ObjectKey(namespace: job.namespace, name: job.id)
        let items = try await state.read { state -> [WhyView.Item] in
            // One that finds no node has had its turn.
            switch try state.job(id)?.state ?? job.state {
            case .queued: return try Self.turn(of: id, priority: job.spec.priority, state)
            case .running, .completed, .failed, .cancelled: return try Self.tries(of: id, state)
            }
        }
        var answer = "job `\(job.id)` is \(job.state.rawValue)"
        if let reason = job.reason { answer += ": \(reason.message)" }
        return WhyView(kind: "job", name: job.id, answer: answer, items: items)
    }

    private static func turn(of key: ObjectKey, priority: Int, _ state: StateView) throws -> [WhyView.Item] {
        let followed = try state.jobsFollowed(by: key)
        guard followed.isEmpty else {
            return try followed.map { other in
                let state = try state.job(other)?.state.rawValue ?? "gone"
                return WhyView.Item(
                    about: "job \(other.name)", reason: Reason(.waiting, "it has to end first and is \(state)"))
            }
        }
        if let cron = try state.job(key)?.cron,
            let run = try state.endingRun(of: ObjectKey(namespace: key.namespace, name: cron))
        {
            let reason = Reason(.waiting, "it has ended, and the next run waits until its containers have, too")
            return [WhyView.Item(about: "job \(run)", reason: reason)]
        }
        // Names of another namespace are its own business.
        return try state.jobs(before: key, limit: namedMax).map { other in
            let isOwn = other.job.namespace == key.namespace
            return WhyView.Item(
                about: isOwn ? "job \(other.job.name)" : "a job of another namespace",
                reason: Reason(
                    .waiting,
                    other.priority > priority
                        ? "it starts before, by its priority of \(other.priority)" : "it starts before, as it is older")
            )
        }
    }

    private static func tries(of key: ObjectKey, _ state: StateView) throws -> [WhyView.Item] {
        var items: [WhyView.Item] = try state.tasks(app: key).compactMap { task -> WhyView.Item? in
            guard !task.hasEndedWell, let reason = task.status.reason else { return nil }
            return WhyView.Item(about: "task \(task.id)", reason: reason)
        }
        for held in try state.goneDevices() where held.app == key {
            let node: NodeRow? = try state.nodes().first(where: { $0.id == held.node })
            items.append(Self.item(held, on: node?.name))
        }
        return items
    }
}
