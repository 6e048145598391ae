// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import ModelWeights

/// The model library and the hub settings. None of these routes contacts a hub; those that do are in `WeightsRoutes`.
package enum HubRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        let hubs = ModelHubs(backend)
        return [
            .list(HubAPI.collections) { _ in
                let index: UInt64 = backend.appliedIndex
                return ItemList(items: try await hubs.hubCollections(), index: index)
            },
            Route(HubAPI.cache, reads: .local) { request in
                // The searches on this node may come from any namespace.
                let view: HubCacheView = try await hubs.hubCache(
                    query: request.query["q"] ?? "", compatibleOnly: try request.flag("compatible_only"),
                    limit: try ManagerRoutes.limit(request) ?? 50, withSearches: request.caller.namespace == nil)
                return try .json(view)
            },
            Route(HubAPI.settings, reads: .local) { _ in try .json(try await hubs.hubSettings()) },
            Route(HubAPI.putSettings) { request in
                let written: Written<HubSettingsView> = try await hubs.putHubSettings(
                    try request.json(for: HubAPI.putSettings))
                request.audit(name: written.value.endpoint)
                return try .json(written.value, index: written.index)
            },
            .delete(HubAPI.deleteSettings, dryRun: .unsupported) { _ in try await hubs.deleteHubSettings() },
        ]
    }
}
