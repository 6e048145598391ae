// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Model
package import Orchestrator
package import Replication
package import Store

/// Why missing replicas have no node. The leader knows it from its last attempt to place them; other nodes work it out.
package struct PlacementReasons: Sendable {
    /// Nil on a node that does not lead.
    private let found: [ObjectKey: Reason]?
    private var scheduler: Scheduler?

    package init(_ core: CoreOwner) { self.init(found: core.status.isLeader ? core.placements : nil) }

    init(found: [ObjectKey: Reason]?) { self.found = found }

    /// Services with fewer tasks than they are to have, and how many are missing.
    static func missing(_ picture: AppPicture) -> [(service: ServiceRow, count: Int)] {
        guard !picture.app.deleting, !picture.isStopped else { return [] }
        return picture.services.filter { !$0.removed && !picture.stoppedServices.contains($0.name) }.compactMap {
            service in
            let count =
                service.replicas - picture.tasks.count { $0.service == service.name && $0.goal == .run && !$0.isQuiet }
            return count > 0 ? (service, count) : nil
        }
    }

    /// Why global services have no task at all, where no node may run them; nil without any.
    static func idle(_ picture: AppPicture, _ state: StateView) throws -> [Reason]? {
        guard !picture.app.deleting, !picture.isStopped else { return nil }
        let idle = picture.services.filter {
            !$0.removed && picture.globals[$0.name]?.take.isEmpty == true && !picture.stoppedServices.contains($0.name)
        }
        guard !idle.isEmpty else { return nil }
        let scheduler = Scheduler(try ClusterPicture(state), now: Clock.now())
        return idle.compactMap { service in
            scheduler.refusal(of: service).map {
                $0.prefixed("no node can run service `\(service.name)`: ")
            }
        }
    }

    /// What the leader has found; nil on other nodes.
    func known(of key: ObjectKey) -> Reason? { found?[key] }

    /// False where the leader knows, without reading the app, that it lacks nothing.
    package func mayLack(_ key: ObjectKey) -> Bool { found.map { $0[key] != nil } ?? true }

    /// - Returns: nil when nothing is missing, or will have its node in a moment.
    package mutating func reason(for picture: AppPicture, _ state: StateView) throws -> Reason? {
        if let found { return found[picture.app.key] }
        let missing = Self.missing(picture)
        guard !missing.isEmpty else { return nil }
        let scheduler = try self.scheduler ?? Scheduler(try ClusterPicture(state), now: Clock.now())
        self.scheduler = scheduler
        return missing.lazy.compactMap { scheduler.refusal(of: $0.service, in: picture) }.first
    }
}
