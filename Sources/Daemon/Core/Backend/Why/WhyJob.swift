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
        let summary = "job `\(job.id)` is \(job.state.rawValue)"
        let answer: String = job.reason.map { "\(summary): \($0.message)" } ?? summary
        var view = WhyView(kind: "job", name: job.id, answer: answer, items: items)
        guard job.state == .failed, let reason = job.reason else { return view }
        // The job's reason already reports the attempts that failed in the same way.
        let tasks: [TaskRow] = try await state.read { try $0.tasks(app: id) }
        var cause = WhyView.Cause(about: "job \(job.id)", reason: reason)
        cause.task = tasks.filter { $0.status.state == .failed }.max { $0.sequence < $1.sequence }?.id
        view.summary = summary
        view.causes =
            await withLogs([cause], id) + WhyView.Cause.grouped(items.filter { $0.reason?.code != reason.code })
        return view
    }

    private static func turn(of key: ObjectKey, priority: Int, _ state: StateView) throws -> [WhyView.Item] {
        let followed = try state.jobsFollowed(by: key)
        guard followed.isEmpty else {
            return try followed.map { other in
                let state = try state.job(other)?.state.rawValue ?? "gone"
                return WhyView.Item(
                    about: "job \(other.name)", reason: Reason(.waiting, "must finish first and is \(state)"))
            }
        }
        if let cron = try state.job(key)?.cron,
            let run = try state.endingRun(of: ObjectKey(namespace: key.namespace, name: cron))
        {
            let reason = Reason(.waiting, "has finished, but the next run waits for its containers to stop")
            return [WhyView.Item(about: "job \(run)", reason: reason)]
        }
        // Names of another namespace are its own business.
        return try state.jobs(before: key, limit: namedMax).map { other in
            let isOwn = other.job.namespace == key.namespace
            return WhyView.Item(
                about: isOwn ? "job \(other.job.name)" : "a job in another namespace",
                reason: Reason(
                    .waiting,
                    other.priority > priority
                        ? "is ahead in the queue because it has priority \(other.priority)"
                        : "is ahead in the queue because it was submitted earlier")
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
