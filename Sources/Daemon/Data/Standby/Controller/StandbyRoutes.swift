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

package enum StandbyRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        let clocks: NodeClocks = NodeClocks()
        @Sendable func view(of key: ObjectKey) async throws -> StandbyView {
            let all: [StandbyView] = try await backend.standbyViews(clocks)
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
            Route(StandbyAPI.list, reads: .local) { request in
                let namespace: String? = try request.namespaceFilter()
                let index: UInt64 = await backend.appliedIndex()
                let all: [StandbyView] = try await backend.standbyViews(clocks)
                let items: [StandbyView] = all.filter { namespace == nil || $0.namespace == namespace }
                return try .json(ItemList(items: items, index: index), index: index)
            },
            Route(StandbyAPI.get, reads: .linearizable) { request in
                let index: UInt64 = await backend.appliedIndex()
                return try .json(try await view(of: try request.key("volume")), index: index)
            },
            Route(StandbyAPI.put, dryRun: .supported) { request in
                let key: ObjectKey = try await permitted(request)
                try await StandbyRules.put(key, try request.json(for: StandbyAPI.put), backend)
                return try .json(try await view(of: key), index: await backend.appliedIndex())
            },
            Route(StandbyAPI.delete, dryRun: .supported) { request in
                try await StandbyRules.delete(try await permitted(request), backend)
                return APIReply(.noContent, index: await backend.appliedIndex())
            },
            Route(StandbyAPI.sync, dryRun: .supported) { request in
                let key: ObjectKey = try await permitted(request)
                try await backend.changeStandbyGroup(of: key) { group, _ in group.edit { $0.requested += 1 } }
                return try .json(try await view(of: key), .accepted, index: await backend.appliedIndex())
            },
            Route(StandbyAPI.failover, dryRun: .supported) { request in
                let key: ObjectKey = try await permitted(request)
                try await backend.changeStandbyGroup(of: key) { group, state in
                    guard try StoredStandby(key, state) != nil else { throw try missing(key, state) }
                    try group.claim(state)
                }
                return try .json(try await view(of: key), .accepted, index: await backend.appliedIndex())
            },
        ]
    }

    private static func missing(_ key: ObjectKey, _ view: StateView) throws -> Problem {
        guard try view.volume(key) != nil else {
            return Problem(.notFound, "no volume `\(key)`", hint: "run `hivemind volume ls` to list the volumes")
        }
        return Problem(
            .notFound, "volume `\(key)` has no standby", hint: VolumeRecovery.command("standby", key, "--every 1m"))
    }
}

extension NodeBackend {
    func standbyViews(_ clocks: NodeClocks) async throws -> [StandbyView] {
        let all: [StoredStandby] = try await state.read { try StoredStandby.all($0) }
        guard !all.isEmpty else { return [] }
        let readings: [NodeID: ClockReading] = try await clocks.readings(for: all.compactMap(\.record.copy), calls)
        return try await state.read { view in
            try StandbyGroup.all(view).flatMap { try $0.views(view, clocks: readings, now: Clock.now()) }
        }.sorted { $0.key < $1.key }
    }
}

extension StandbyView {
    var key: ObjectKey { ObjectKey(namespace: namespace, name: volume) }
}
