// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import BaseText
internal import DaemonSupport
package import HTTPAPI
package import HTTPTypes
internal import Model
package import ModelWeights
internal import NIOCore

/// Paths that clients know from managers of models. Each does what one of ours does, for whom that does it, and says it in the
/// names of those clients, too.
package enum ManagerRoutes {
    package static func routes(_ backend: NodeBackend, refresher: HubRefresher) -> [Route] {
        [
            Route(ManagerAPI.models, reads: .local) { request in
                let models = try await ModelRoutes.served(request, backend)
                // Only for those that are served from a volume.
                let needsHubs = models.items.contains { $0.weights != nil }
                var known: [WeightsView] = []
                if needsHubs { known = try await installed(request, backend) }
                var list: [[UInt8]] = []
                for model in models.items { list.append(try joined(model, ManagerModel(model, installed: known))) }
                return answer(bare(list), index: models.index)
            },
            Route(ManagerAPI.modelStatus, reads: .local) { request in
                let models = try await ModelRoutes.served(request, backend)
                let status = ManagerRuntimeStatus(models.items, at: Clock.now())
                return answer(try joined(models, status), index: models.index)
            },
            Route(ManagerAPI.validateCatalog) { request in
                guard try ManagerCatalogModel.isMeant(by: request) else {
                    return try await ModelRoutes.check(request, backend).untyped
                }
                let model = try request.json(ManagerCatalogModel.self)
                var known: [WeightsView] = try await installed(request, backend)
                // Lists leave out the files.
                if let own = model.own(among: known) {
                    known = [
                        try await InstalledModels(backend).weights(ObjectKey(namespace: own.namespace, name: own.name))
                    ]
                }
                let file = ServedModelCheckRequest(text: try model.definition(installed: known))
                let report = try await FileChecks.check(file, for: request.caller.share)
                let result = ManagerValidation(report.items + model.remarks(installed: known), at: Clock.now())
                return answer(Array(try JSON.encodeExact(result)), result.valid ? .ok : .badRequest)
            },
            // A question without a body: a token has no place in an address.
            Route(ManagerAPI.searchHub) { request in
                guard let query = request.query["q"] ?? request.query["query"] else {
                    throw Problem(
                        .badRequest, "the search query is missing",
                        hint: "add a query, as in /huggingface/search?q=qwen3")
                }
                let endpoint = request.query["endpoint"]
                try await WeightsRoutes.judge(request.caller, hub: endpoint, backend)
                var search: HubSearchRequest = HubSearchRequest(
                    query: query, limit: try limit(request), endpoint: endpoint)
                search.compatibleOnly = try request.flag("compatibleOnly")
                search.preferCache = true
                let found: HubSearchView = try await ModelHubs(backend).searchModels(search)
                return answer(try joined(found, ManagerSearch(found.items)))
            },
            Route(ManagerAPI.refreshHub, isAudited: false) { request in
                var wanted: HubRefreshRequest =
                    request.hasBody ? try request.json(HubRefreshRequest.self) : HubRefreshRequest()
                wanted.endpoint = wanted.endpoint ?? request.query["endpoint"]
                wanted.top = wanted.top ?? (wanted.models == nil)
                try await WeightsRoutes.judge(request.caller, hub: wanted.endpoint, backend)
                let result: HubRefresh = try await refresher.refreshHub(
                    wanted, withCached: request.caller.namespace == nil)
                if let reason = result.failure, result.items.allSatisfy({ $0.reason != nil }) {
                    throw Problem(.registryUnreachable, reason.message, advice: reason.advice)
                }
                let index: UInt64 = backend.appliedIndex
                let summary: [String: JSONValue] = [
                    "status": result.failure == nil ? "completed" : "failed", "count": .integer(Int64(result.count)),
                ]
                return answer(try joined(ItemList(items: result.items, index: index), summary))
            },
        ]
    }

    private static func installed(_ request: APIRequest, _ backend: NodeBackend) async throws -> [WeightsView] {
        try await InstalledModels(backend).weights(namespace: try request.namespaceFilter()).items
    }

    static func limit(_ request: APIRequest) throws(Problem) -> Int? {
        guard let text = request.query["limit"] else { return nil }
        guard let limit = Int(text) else {
            throw Problem(
                .badRequest, "limit \(Validation.shown(text)) is not a number", hint: "use a number, as in limit=20")
        }
        return limit
    }
}

// MARK: - Answers for both

extension ManagerRoutes {
    /// One object with the names of both: ours as everywhere, theirs as they are.
    /// - Precondition: both are objects, and no name is in both.
    package static func joined(_ ours: some Encodable, _ theirs: some Encodable) throws -> [UInt8] {
        var bytes: [UInt8] = Array(try JSON.encode(ours))
        let rest: [UInt8] = Array(try JSON.encodeExact(theirs))
        // `{}` has nothing to add.
        guard rest.count > 2 else { return bytes }
        bytes.removeLast()
        bytes.append(UInt8(ascii: ","))
        bytes.append(contentsOf: rest.dropFirst())
        return bytes
    }

    private static func bare(_ list: [[UInt8]]) -> [UInt8] {
        let items: [UInt8] = Array(list.joined(separator: [UInt8(ascii: ",")]))
        return Array("[".utf8) + items + Array("]".utf8)
    }

    package static func answer(_ json: [UInt8], _ status: HTTPResponse.Status = .ok, index: UInt64? = nil) -> APIReply {
        var reply = APIReply(status, index: index)
        reply.headers[.contentType] = "application/json"
        reply.body = .bytes(ByteBuffer(bytes: json))
        return reply
    }
}
