// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// Replicas with volumes of their own: each goes where its volume is, a new one anywhere.
extension Scheduler {
    /// Finds nodes for what a rollout asks for.
    /// - Parameter read: addresses of a node; called once for a node that is to get a task.
    public mutating func assign(
        _ creation: Rollout.Creation, using random: inout some RandomNumberGenerator,
        addresses read: (NodeRow) throws -> Addresses
    ) rethrows -> Assigned {
        guard !creation.replicas.isEmpty else {
            var near: [NewTask] = []
            if !creation.near.isEmpty, creation.nodes == nil {
                near = try assign(
                    creation.service, count: min(creation.count, creation.near.count), only: creation.near,
                    using: &random, addresses: read
                ).tasks
                if near.count == creation.count { return Assigned(tasks: near) }
            }
            var rest = try assign(
                creation.service, count: creation.count - near.count, only: creation.nodes, using: &random,
                addresses: read)
            rest.tasks = near + rest.tasks
            return rest
        }
        var all = Assigned()
        for number in creation.replicas {
            let assigned = try assign(creation.service.replica(number), count: 1, using: &random, addresses: read)
            all.tasks += assigned.tasks.map { task in
                var task = task
                task.replica = number
                return task
            }
            guard all.refusal == nil, let refusal = assigned.refusal else { continue }
            all.refusals = assigned.refusals
            all.refusal = self.refusal(of: creation.service, replica: number) ?? refusal
        }
        return all
    }

    /// Why no node takes one more task of what an app lacks; nil when one does.
    public func refusal(of service: ServiceRow, in picture: AppPicture) -> Reason? {
        guard service.spec.hasReplicaVolumes, !service.spec.isGlobal else { return refusal(of: service) }
        return picture.missingReplicas(of: service).lazy.compactMap { refusal(of: service, replica: $0) }.first
    }

    /// Why no node takes one replica; nil when one does. What has a volume somewhere can be nowhere else.
    public func refusal(of service: ServiceRow, replica number: Int) -> Reason? {
        let own = service.replica(number)
        let want = Want(own)
        for volume in want.volumes {
            guard let home = volumes[volume] else { continue }
            guard let position = positions[home] else {
                let alternative: String = standbys.contains(volume) ? "" : ", or --empty to start without data"
                return Reason(
                    .volumeElsewhere,
                    "replica \(number) is waiting for its volume `\(volume.name)`, whose data was lost"
                        + (home == .noData ? "" : " with its node"),
                    advice: "\(recovery(of: volume))\(alternative)",
                    cause: .volumeLost, subject: volume.name)
            }
            return refusal(of: position, want).map { reason in
                Reason(
                    reason.code,
                    "replica \(number) is waiting for node `\(nodes[position].name)`, which has its volume "
                        + "`\(volume.name)` (\(reason.message))", advice: reason.advice, cause: .volumeUnavailable,
                    subject: volume.name)
            }
        }
        return refusal(of: own).map { $0.prefixed("replica \(number): ") }
    }
}

extension AppPicture {
    /// Numbers that no task has, of a service whose replicas have volumes of their own.
    public func missingReplicas(of service: ServiceRow) -> [Int] {
        let there = Set(tasks.filter { $0.service == service.name && $0.goal == .run }.compactMap(\.replica))
        return ReplicaVolumes.numbers(of: service.replicas).filter { !there.contains($0) }
    }
}

extension ServiceRow {
    /// As one of its replicas has it.
    func replica(_ number: Int) -> ServiceRow {
        var service = self
        service.spec = spec.replica(number)
        return service
    }
}
