// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// Services that get new tasks because others do.
extension Applier {
    /// With those that ask for it (`restart` of a dependency), and those that have done their work on what they depend on, as a
    /// migration has on its database: they do it again, but not on the way back.
    func withFollowers(
        of renewed: Set<String>, among services: [ServiceSpec], _ key: ObjectKey, isWayBack: Bool = false
    ) throws -> Set<String> {
        let finished = isWayBack ? [] : try finishedServices(of: key)
        return Self.following(renewed, among: services) { follower, dependency in
            dependency.restart == true || follower.restart != .always && finished.contains(follower.name)
        }
    }

    /// - Returns: also those that were there before.
    static func following(
        _ first: Set<String>, among services: [ServiceSpec], if follows: (ServiceSpec, ServiceDependency) -> Bool
    ) -> Set<String> {
        var all = first
        while true {
            let more = services.filter { service in
                !all.contains(service.name)
                    && (service.dependsOn ?? []).contains { all.contains($0.service) && follows(service, $0) }
            }
            if more.isEmpty { return all }
            all.formUnion(more.map(\.name))
        }
    }

    /// All of their tasks have ended as they were to.
    private func finishedServices(of key: ObjectKey) throws -> Set<String> {
        let rows = try db.rows(
            """
            SELECT service FROM tasks WHERE namespace = ? AND app = ? AND goal = 'run'
            GROUP BY service HAVING min(state = 'stopped') = 1 ORDER BY service
            """, [key.namespace, key.name])
        return Set(rows.map { $0.text("service") })
    }
}
