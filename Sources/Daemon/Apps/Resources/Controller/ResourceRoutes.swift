// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import BaseText
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import NIOCore
internal import ResourceAPI
internal import ResourcePlan
internal import Store

/// The routes for custom resources and their definitions.
package enum ResourceRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        let writes: [(Endpoint<RawBody, RawBody>, ResourceWrite)] = [
            (ResourceAPI.put, .put), (ResourceAPI.patch, .patch), (ResourceAPI.putStatus, .putStatus),
            (ResourceAPI.patchStatus, .patchStatus),
        ]
        let writeRoutes: [Route] = writes.map { endpoint, mode in
            Route(endpoint, takesCondition: true, dryRun: .supported) { request in
                try await write(mode, request, backend)
            }
        }
        return readRoutes(backend) + writeRoutes + ownerRoutes(backend) + definitionRoutes(backend)
    }

    private static func readRoutes(_ backend: NodeBackend) -> [Route] {
        [
            Route(ResourceAPI.list, reads: .linearizable) { request in try await list(request, backend) },
            Route(ResourceAPI.get, reads: .linearizable) { request in
                let target: ResourcePlanner.Target = try request.target()
                let resource: Resource = try await ResourceStore(backend, for: request).read { planner, _ in
                    try planner.existing(target).resource
                }
                return reply(resource.json, version: resource.version)
            },
            .list(ResourceAPI.apps, reads: .linearizable) { request in
                let target: ResourcePlanner.Target = try request.target()
                return try await ResourceStore(backend, for: request).read { planner, view in
                    let owner: Resource = try planner.existing(target).resource
                    let apps: [OwnedApp] = try view.ownedApps(namespace: owner.namespace).map(\.app.withoutGrant).filter
                    {
                        try $0.ownerUid == owner.uid && view.row(of: $0) != nil
                    }
                    return ItemList(items: apps, index: try view.meta().appliedIndex)
                }
            },
        ]
    }

    private static func ownerRoutes(_ backend: NodeBackend) -> [Route] {
        [
            Route(ResourceAPI.delete, takesCondition: true, dryRun: .supported) { request in
                let target: ResourcePlanner.Target = try request.target(),
                    condition: Precondition = try request.condition()
                guard let cascade = Cascade(rawValue: request.query["cascade"] ?? Cascade.background.rawValue) else {
                    throw Problem(
                        .badRequest, "invalid value of `cascade`", hint: "use background, foreground or orphan")
                }
                let done: ResourceStore.Outcome<Resource> = try await ResourceStore(backend, for: request).write(
                    isDeletion: true
                ) {
                    try $0.delete(target, cascade: cascade, if: condition)
                }
                return reply(done, status: done.decision.effect == .deleted ? .ok : .accepted)
            },
            Route(ResourceAPI.own, dryRun: .supported) { request in
                request.audit(action: "own")
                let target: ResourcePlanner.Target = try request.target(), app: String = try request.ownedApp()
                let grant: StoredGrant? = try await backend.currentGrant()
                let done: ResourceStore.Outcome<OwnedApp> = try await ResourceStore(backend, for: request).write {
                    try $0.own(app: app, by: target, grant: grant)
                }
                return try .json(done.decision.value, index: done.index)
            },
            Route(ResourceAPI.disown, dryRun: .supported) { request in
                request.audit(action: "disown")
                let target: ResourcePlanner.Target = try request.target(), app: String = try request.ownedApp()
                let done: ResourceStore.Outcome<OwnedApp> = try await ResourceStore(backend, for: request).write {
                    try $0.disown(app: app, by: target)
                }
                return APIReply(.noContent, index: done.index)
            },
        ]
    }

    private static func definitionRoutes(_ backend: NodeBackend) -> [Route] {
        [
            .list(ResourceAPI.definitions) { _ in try await backend.list { try $0.resourceDefinitions() } },
            Route(ResourceAPI.definition, reads: .linearizable) { request in
                let definition: ResourceDefinition = try await backend.state.read {
                    try $0.resourceDefinition(request.name)
                }
                return try .json(definition, version: definition.version)
            },
            Route(ResourceAPI.schema, reads: .linearizable) { request in
                let schema: JSONValue = try await backend.state.read { view in
                    let definition: ResourceDefinition = try view.resourceDefinition(request.name)
                    return try view.resourceSchema(
                        of: definition, version: request.query["version"] ?? definition.versions[0]
                    ).document
                }
                return reply(schema, version: nil)
            },
            Route(ResourceAPI.define, takesCondition: true, dryRun: .supported) { request in
                try await define(request, backend)
            },
            Route(ResourceAPI.undefine, takesCondition: true, dryRun: .supported) { request in
                let cascades: Bool = try request.flag("cascade"), condition: Precondition = try request.condition()
                let done: ResourceStore.Outcome<ResourceDefinition> = try await ResourceStore(backend, for: request)
                    .write(isDeletion: true) {
                        try $0.undefine(request.name, cascades: cascades, if: condition)
                    }
                return APIReply(done.decision.effect == .deleted ? .noContent : .accepted, index: done.index)
            },
        ]
    }

    private static func define(_ request: APIRequest, _ backend: NodeBackend) async throws -> JSONReply<
        ResourceDefinition
    > {
        let draft: DefinitionDraft = try DefinitionDraft(try request.document()),
            condition: Precondition = try request.condition()
        guard draft.definition.name == request.name else {
            throw Problem(
                .invalidName,
                "the definition is named `\(draft.definition.name)`, not \(Validation.shown(request.name))",
                hint: "use its plural and its group in the path")
        }
        let done: ResourceStore.Outcome<ResourceDefinition> = try await ResourceStore(backend, for: request).write {
            try $0.define(draft, if: condition)
        }
        var definition: ResourceDefinition = done.decision.value
        definition.version = done.index ?? definition.version
        var reply: JSONReply<ResourceDefinition> = try .json(
            definition, done.decision.effect == .created ? .created : .ok, index: done.index,
            version: definition.version)
        if let name = HTTPField.Name(ResourceAPI.changeHeader) {
            reply.untyped.headers[name] = done.decision.effect.rawValue
        }
        return reply
    }

    private static func write(_ mode: ResourceWrite, _ request: APIRequest, _ backend: NodeBackend) async throws
        -> APIReply
    {
        let target: ResourcePlanner.Target = try request.target(), condition: Precondition = try request.condition()
        // Indentation is not stored, so the body may be larger than the resource.
        guard request.body.readableBytes <= 4 * Resource.bytesMax else {
            throw ResourcePlanner.tooLarge("resource \(Validation.shown(target.name))")
        }
        let document: JSONValue = try request.document()
        let chosen: ResourceWrite = try mode == .put && request.flag("apply") ? .apply : mode
        let done: ResourceStore.Outcome<Resource> = try await ResourceStore(backend, for: request).write {
            try $0.write(chosen, document, to: target, if: condition)
        }
        return reply(done, status: done.decision.effect == .created ? .created : .ok)
    }

    private static func list(_ request: APIRequest, _ backend: NodeBackend) async throws -> APIReply {
        let selector: LabelSelector = try LabelSelector(
            request.query["selector"] ?? request.query["labelSelector"] ?? "")
        let namespace: String? = try request.namespaceFilter(), isWatch: Bool = try request.flag("watch")
        let position: String? = request.query["after"] ?? request.query["resourceVersion"]
        let after: UInt64? = position.flatMap { UInt64($0) }
        guard position == nil || (after != nil && isWatch) else {
            throw Problem(
                .badRequest, "`after` requires `watch=true` and a number",
                hint: "use the index of a list or of an event")
        }
        let (watch, first): (ResourceWatch, ResourceWatch.Page) = try await ResourceStore(backend, for: request).read {
            planner, view in
            let watch: ResourceWatch = ResourceWatch(
                try planner.definition(request.names["kind"] ?? ""), namespace: namespace, name: request.query["name"],
                selector: selector)
            return (watch, try after.map { try watch.page(after: $0, view) } ?? watch.listing(view, asEvents: isWatch))
        }
        var reply: APIReply = APIReply(.ok, index: first.index)
        if isWatch {
            reply.headers[.cacheControl] = "no-store"
            reply.body = .stream(try WatchStream(backend, watch, first: first, for: request.caller))
        } else {
            var list = ByteBuffer(string: #"{"index":\#(first.index),"items":["#)
            list.reserveCapacity(minimumWritableBytes: first.items.reduce(2) { $0 + $1.utf8.count + 1 })
            for (count, item) in first.items.enumerated() { list.writeString(count == 0 ? item : ",\(item)") }
            list.writeString("]}")
            reply.headers[.contentType] = "application/json"
            reply.body = .bytes(list)
        }
        return reply
    }

    private static func reply(_ done: ResourceStore.Outcome<Resource>, status: HTTPResponse.Status) -> APIReply {
        var resource: Resource = done.decision.value
        resource.version = done.index ?? resource.version
        var result: APIReply = reply(resource.json, version: resource.version, APIReply(status, index: done.index))
        if let name = HTTPField.Name(ResourceAPI.changeHeader) { result.headers[name] = done.decision.effect.rawValue }
        return result
    }

    private static func reply(_ json: JSONValue, version: UInt64?, _ start: APIReply = APIReply(.ok)) -> APIReply {
        var reply: APIReply = start
        reply.headers[.contentType] = "application/json"
        reply.headers[.eTag] = version.map { "\"\($0)\"" }
        reply.body = .bytes(ByteBuffer(string: json.jsonText))
        return reply
    }
}

extension APIRequest {
    fileprivate func target() throws(Problem) -> ResourcePlanner.Target {
        let kind: String = names["kind"] ?? ""
        audit(name: "\(kind)/\(name)")
        return ResourcePlanner.Target(
            kind: kind, namespace: try namespace(), name: name)
    }

    fileprivate func ownedApp() throws(Problem) -> String {
        let app: String = names["app"] ?? ""
        try Validation.name(app, kind: "app")
        try permit(.write, .app)
        return app
    }

    fileprivate func document() throws(Problem) -> JSONValue {
        guard let text = String(validating: body.readableBytesView, as: UTF8.self), let json = JSONValue(parsing: text)
        else {
            throw Problem(
                .badRequest, "the body is not valid JSON, or is nested more than 64 levels deep",
                hint: "send a JSON object")
        }
        return json
    }
}
