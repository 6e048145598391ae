// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
internal import FeatureAPI
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Orchestrator
internal import StandbyPlan
internal import Store
internal import VolumeData

package enum StandbyRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        let standbys = Standbys(backend)
        let clocks: NodeClocks = NodeClocks()
        @Sendable func view(of key: ObjectKey) async throws -> StandbyView {
            let all: [StandbyView] = try await standbys.standbyViews(clocks)
            guard let found = all.first(where: { $0.key == key }) else {
                throw try await backend.state.read { try missing(key, $0) }
            }
            return found
        }
        /// A standby freezes the apps of the volume's group, and a failover takes their data back in time.
        @Sendable func permitted(_ request: APIRequest) async throws -> ObjectKey {
            let key: ObjectKey = try request.key("volume")
            let group: StandbyGroup = try await backend.state.read { try StandbyGroup(of: key, $0) }
            try await backend.permit(request.caller, toUseContentOf: key, group: group.members.map(\.volume.name))
            return key
        }
        return [
            .list(StandbyAPI.list) { request in
                let namespace: String? = try request.namespaceFilter()
                let index: UInt64 = backend.appliedIndex
                let all: [StandbyView] = try await standbys.standbyViews(clocks)
                let items: [StandbyView] = all.filter { namespace == nil || $0.namespace == namespace }
                return ItemList(items: items, index: index)
            },
            .get(StandbyAPI.get) { try await view(of: $0.key("volume")) },
            .perform(StandbyAPI.put, dryRun: .supported) { request in
                let key: ObjectKey = try await permitted(request)
                try await standbys.put(key, request.json(for: StandbyAPI.put))
                return try await view(of: key)
            },
            .delete(StandbyAPI.delete) { request in
                try await standbys.delete(permitted(request))
                return request.appliedIndex
            },
            .perform(StandbyAPI.sync, status: .accepted, dryRun: .supported) { request in
                let key: ObjectKey = try await permitted(request)
                try await standbys.changeStandbyGroup(of: key) { group, _ in group.edit { $0.requested += 1 } }
                return try await view(of: key)
            },
            .perform(StandbyAPI.failover, status: .accepted, dryRun: .supported) { request in
                let key: ObjectKey = try await permitted(request)
                try await standbys.changeStandbyGroup(of: key) { group, state in
                    guard try StoredStandby(key, state) != nil else { throw try missing(key, state) }
                    try group.claim(state)
                }
                return try await view(of: key)
            },
        ]
    }

    private static func missing(_ key: ObjectKey, _ view: StateView) throws -> Problem {
        guard try view.volume(key) != nil else { return ClusterVolumes.noVolume(key) }
        return Problem(
            .notFound, "volume `\(key)` has no standby",
            advice: "\(FixAction(.volumeStandby, key, options: [("every", "1m")]))")
    }
}

extension StandbyView {
    var key: ObjectKey { ObjectKey(namespace: namespace, name: volume) }
}
