// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Programs
internal import Synchronization

/// Which containers share a shim. A shim that dies takes its containers with it, so the groups are small. Pure.
struct ShimPlan: Sendable {
    struct Member: Sendable {
        var id: String
        var app: ObjectKey
        var service: String
        /// The directories of the node to which it writes.
        var data: Set<String>
        var isCreated: Bool = false
    }

    struct Group: Sendable {
        /// The ID of its first container.
        var name: String
        var members: [Member]
        /// Nil until its first container is created.
        var shim: ProcessIdentity?
    }

    static let membersMax: Int = 10

    var groups: [Group] = []

    /// - Parameter mayWait: whether to wait for a group whose shim is starting.
    /// - Returns: the group's name; nil to ask again.
    mutating func join(_ member: Member, mayWait: Bool) -> String? {
        remove(member.id)
        let replicas: Int = groups.flatMap(\.members).count { $0.app == member.app && $0.service == member.service }
        let suitable: [Int] = groups.indices.filter { index in
            let members: [Member] = groups[index].members
            let related: [Member] = members.filter { $0.app == member.app }
            // A service has at least two shims.
            let isSecond: Bool = replicas == 1 && related.contains { $0.service == member.service }
            // The replicas of a database each have their own data.
            let mayBeCopy: Bool =
                !member.data.isEmpty && related.contains { !$0.data.isEmpty && $0.data != member.data }
            return members.count < Self.membersMax && members[0].app.namespace == member.app.namespace && !isSecond
                && !mayBeCopy
        }
        if let index = suitable.first(where: { groups[$0].shim != nil }) {
            groups[index].members.append(member)
            return groups[index].name
        }
        if mayWait, !suitable.isEmpty { return nil }
        groups.append(Group(name: member.id, members: [member]))
        return member.id
    }

    mutating func created(_ id: String, by shim: ProcessIdentity?) {
        guard let (group, member) = place(of: id) else { return }
        groups[group].members[member].isCreated = true
        groups[group].shim = groups[group].shim ?? shim
    }

    /// A shim exits with its last container, so that one stays until the others are created.
    /// - Returns: false to ask again.
    mutating func leave(_ id: String) -> Bool {
        guard let (group, _) = place(of: id) else { return true }
        let others: [Member] = groups[group].members.filter { $0.id != id }
        guard others.isEmpty || others.contains(where: \.isCreated) else { return false }
        remove(id)
        return true
    }

    mutating func abandon(_ id: String) {
        if let (group, member) = place(of: id), !groups[group].members[member].isCreated { remove(id) }
    }

    private mutating func remove(_ id: String) {
        guard let (group, member) = place(of: id) else { return }
        groups[group].members.remove(at: member)
        if groups[group].members.isEmpty { groups.remove(at: group) }
    }

    private func place(of id: String) -> (Int, Int)? {
        for (index, group) in groups.enumerated() {
            if let member = group.members.firstIndex(where: { $0.id == id }) { return (index, member) }
        }
        return nil
    }
}

/// Follows a `ShimPlan`. The groups of an earlier daemon keep running, but get no new containers.
final class SharedShims: Sendable {
    /// containerd starts one shim for all containers with the same value.
    static let annotation: String = "io.containerd.runc.v2.group"

    private let plan: Mutex<ShimPlan> = Mutex(ShimPlan())

    /// The caller must follow with `created` or `abandon`.
    func join(_ container: ContainerSpec) async throws -> String {
        let data: [String] = container.mounts.compactMap {
            if case .bind(let source) = $0.kind, !$0.readOnly { source } else { nil }
        }
        let member = ShimPlan.Member(
            id: container.id.raw, app: container.app, service: container.service.name, data: Set(data))
        let end: ContinuousClock.Instant = .now + .seconds(2)
        while true {
            let name: String? = plan.withLock { plan in
                plan.groups.removeAll { $0.shim?.hasEnded == true }
                return plan.join(member, mayWait: .now < end)
            }
            if let name { return name }
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    /// - Parameter pid: of the container's first process.
    func created(_ id: ContainerID, pid: Int32) {
        let shim: ProcessIdentity? = ProcessIdentity(pid: pid)?.parent
        plan.withLock { $0.created(id.raw, by: shim) }
    }

    /// It does nothing after `created`.
    func abandon(_ id: ContainerID) { plan.withLock { $0.abandon(id.raw) } }

    /// Call it before the container's task is deleted.
    func leave(_ id: ContainerID) async throws {
        while !plan.withLock({ $0.leave(id.raw) }) { try await Task.sleep(for: .milliseconds(5)) }
    }
}
