// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import HTTPTypes
internal import Model
package import ModelWeights

package enum WeightsRoutes {
    package static func routes(_ backend: NodeBackend, refresher: HubRefresher) -> [Route] {
        let hubs = ModelHubs(backend)
        let models = InstalledModels(backend)
        return [
            // Questions with a body: a token has no place in an address.
            Route(HubAPI.search, isAudited: false) { request in
                let question = try request.json(for: HubAPI.search)
                try await judge(request.caller, hub: question.endpoint, backend)
                return try .json(try await hubs.searchModels(question))
            },
            Route(HubAPI.model, isAudited: false) { request in
                let question = try request.json(for: HubAPI.model)
                try await judge(request.caller, hub: question.endpoint, backend)
                return try .json(try await hubs.hubModel(question))
            },
            Route(HubAPI.refresh, isAudited: false) { request in
                let question = try request.json(for: HubAPI.refresh)
                try await judge(request.caller, hub: question.endpoint, backend)
                let renewed = try await refresher.refreshHub(question, withCached: request.caller.namespace == nil)
                    .items
                return try .json(ItemList(items: renewed, index: backend.appliedIndex))
            },
            .list(WeightsAPI.list) { try await models.weights(namespace: $0.namespaceFilter()) },
            Route(WeightsAPI.install) { request in
                let wanted = try request.json(for: WeightsAPI.install)
                request.audit(name: wanted.name ?? wanted.model)
                try await judge(request.caller, hub: wanted.endpoint, backend)
                let written = try await models.installWeights(
                    wanted, namespace: request.namespace())
                return try .json(written.value, written.value.isUnderWay ? .accepted : .ok, index: written.index)
            },
            .get(WeightsAPI.get) { try await models.weights($0.key("model")) },
            .delete(WeightsAPI.delete) {
                try await models.removeWeights($0.key("model"), unfinished: $0.flag("unfinished"))
            },
            Route(WeightsAPI.verify) { request in
                try .json(try await models.verifyWeights(try request.key("model")), .accepted)
            },
            Route(WeightsAPI.diskUsage, reads: .local) { _ in
                let rooms = try await models.weightsRooms()
                return try .json(ItemList(items: rooms, index: backend.appliedIndex))
            },
        ]
    }

    /// Every caller may name the hub that an admin configured.
    static func judge(_ caller: Caller, hub: String?, _ backend: NodeBackend) async throws {
        guard caller.namespace != nil, try await ModelHubs(backend).hubSettings().endpoint != hub else { return }
        try judge(caller, hub: hub)
    }

    /// A node reaches more than containers do: whoever is bound to a namespace must not choose what it asks.
    static func judge(_ caller: Caller, hub: String?) throws(Problem) {
        guard let own = caller.namespace, let hub, hub != HubAddress.standard else { return }
        throw Problem(
            .forbidden,
            "\(caller) is limited to namespace `\(own)` and may not make a node connect to the hub "
                + "\(Validation.shown(hub))",
            hint: "omit the hub, or ask an operator who is not limited to a namespace to install the model")
    }
}
