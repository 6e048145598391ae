// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import HTTPTypes
internal import Model
internal import NIOCore
internal import Replication
package import Store

extension [Route] {
    /// Adds entity tags to the reads of these objects, and `If-Match` and `If-None-Match` to their writes.
    package func addingConditions(to objects: [EditableObject], state: StateMachine) -> [Route] {
        var routes: [Route] = self
        for object in objects {
            guard let conditions = ConditionalRoutes(object, in: self, state: state) else { continue }
            for index in routes.indices {
                let endpoint: EndpointDescription = routes[index].endpoint
                let isWrite: Bool = object.isChanged(by: endpoint)
                let isRead: Bool = endpoint.method == .get && [object.path, object.listPath].contains(endpoint.path)
                guard isWrite || isRead else { continue }
                let handler = routes[index].handler
                if isWrite {
                    routes[index].takesCondition = true
                    routes[index].handler = { try await conditions.write($0, with: handler) }
                } else if endpoint.path == object.path {
                    routes[index].listsTags = object.acceptsVersion
                    routes[index].handler = { try await conditions.tagged(handler($0), for: $0) }
                } else {
                    routes[index].listsTags = true
                    routes[index].handler = { try await conditions.withTaggedItems(handler($0), for: $0) }
                }
            }
        }
        return routes
    }
}

/// The conditional requests for one kind of object.
private struct ConditionalRoutes: Sendable {
    private let object: EditableObject
    /// The GET of one object, or else of their list.
    private let reader: Route
    private let isNamespaced: Bool
    private let state: StateMachine

    /// Nil if the routes cannot both read and write the object. A test looks for such writes.
    init?(_ object: EditableObject, in routes: [Route], state: StateMachine) {
        func get(_ path: String?) -> Route? { routes.first { $0.endpoint.method == .get && $0.endpoint.path == path } }
        guard let reader = get(object.path) ?? get(object.listPath),
            let writer = routes.first(where: { object.isChanged(by: $0.endpoint) && $0.endpoint.method != .delete })
        else { return nil }
        var object: EditableObject = object
        if object.settings == nil, case .json(let body) = writer.endpoint.body {
            object.settings = SchemaBook().fieldNames(of: body)
        }
        self.object = object
        self.reader = reader
        isNamespaced = Authorization.need(writer.verb, writer.kind).reach == .namespace
        self.state = state
    }

    // MARK: - Writes

    func write(_ request: APIRequest, with handler: (APIRequest) async throws -> APIReply) async throws -> APIReply {
        let condition: Precondition = try request.condition()
        var edit: ObjectEdit = ObjectEdit(object: editName(try key(of: request, view: nil)), checkedAt: nil)
        if condition != .none {
            try await request.api.node.readBarrier(.linearizable)
            edit.checkedAt = request.api.node.appliedIndex
            let view: JSONValue? = try await currentView(for: request)
            let key: ObjectKey = try key(of: request, view: view)
            edit.object = editName(key)
            guard object.meets(condition, view: view, lastEdit: try await lastEdits(of: [key])[0]) else {
                throw conflict(condition, request, isDeleted: view == nil)
            }
        }
        request.changeContext?.beginEdit(edit)
        do {
            let reply: APIReply = try await handler(request)
            request.changeContext?.endEdit()
            return reply
        } catch {
            guard request.changeContext?.endEdit() == true else { throw error }
            throw conflict(condition, request, isDeleted: false)
        }
    }

    private func currentView(for request: APIRequest) async throws -> JSONValue? {
        // The other parameters of a write have no meaning for the read, or another one.
        let scope: [Substring] = request.rawQuery.split(separator: "&").filter {
            $0.hasPrefix("namespace=") || $0.hasPrefix("owner=")
        }
        let read: APIRequest = try APIRequest(
            id: request.id, api: request.api, caller: request.caller, names: request.names,
            query: scope.joined(separator: "&"), headers: HTTPFields())
        let view: JSONValue?
        do {
            view = try await Authority.withhold { try await reader.handler(read) }.jsonValue(for: request)
        } catch let problem as Problem where problem.code == .notFound {
            return nil
        }
        guard reader.endpoint.path != object.path else { return view }
        let wanted: ObjectKey = try key(of: request, view: nil)
        return view?["items"]?.array?.first { key(ofItem: $0) == wanted }
    }

    private func conflict(_ condition: Precondition, _ request: APIRequest, isDeleted: Bool) -> Problem {
        let given: String? = (request.names["name"] ?? request.names["id"]).map { Validation.shown($0) }
        let name: String = given.map { object.listPath == nil ? "this setting of \($0)" : $0 } ?? "the setting"
        if condition == .absent {
            let problem: Problem = Problem(
                .preconditionFailed, "\(name) already exists: nothing was changed", hint: "edit the existing one")
            return object.listPath == nil ? problem : problem.at("name")
        }
        return Problem(
            .preconditionFailed, "\(name) was \(isDeleted ? "deleted" : "changed") after you read it",
            hint: "read it again, and repeat your change"
        ).because(.editedMeanwhile)
    }

    // MARK: - Reads

    func tagged(_ reply: APIReply, for request: APIRequest) async throws -> APIReply {
        // Clients read the ETag of these objects as their version.
        guard try !object.acceptsVersion || request.flag("etags") else { return reply }
        guard reply.status == .ok, let view = reply.jsonValue(for: request) else { return reply }
        let lastEdit: UInt64 = try await lastEdits(of: [try key(of: request, view: view)])[0]
        var reply: APIReply = reply
        reply.headers[.eTag] = "\"\(object.tag(of: view, lastEdit: lastEdit))\""
        return reply
    }

    func withTaggedItems(_ reply: APIReply, for request: APIRequest) async throws -> APIReply {
        guard try request.flag("etags"), case .object(var list)? = reply.jsonValue(for: request),
            let items = list["items"]?.array
        else { return reply }
        let edits: [UInt64] = try await lastEdits(of: items.map { key(ofItem: $0) })
        list["items"] = .array(
            zip(items, edits).map { (item: JSONValue, lastEdit: UInt64) -> JSONValue in
                guard case .object(var fields) = item else { return item }
                fields["etag"] = .text("\"\(object.tag(of: item, lastEdit: lastEdit))\"")
                return .object(fields)
            })
        var reply: APIReply = reply
        reply.body = .bytes(ByteBuffer(string: JSONValue.object(list).jsonText))
        return reply
    }

    // MARK: - Names

    /// - Parameter view: has the name of an object that the path may give by its ID.
    private func key(of request: APIRequest, view: JSONValue?) throws -> ObjectKey {
        if let key = object.key { return try key(request) }
        let listedName: String? = object.listPath == nil ? nil : view?[object.nameField]?.text
        return ObjectKey(
            namespace: isNamespaced ? request.query["namespace"] ?? ObjectKey.defaultNamespace : "",
            name: listedName ?? request.names["name"] ?? request.names["id"] ?? "")
    }

    private func key(ofItem item: JSONValue) -> ObjectKey {
        ObjectKey(
            namespace: isNamespaced ? item["namespace"]?.text ?? "" : "", name: item[object.nameField]?.text ?? "")
    }

    private func editName(_ key: ObjectKey) -> String { Act.capped("\(object.path) \(key.namespace)/\(key.name)") }

    /// One index for each key; 0 where the tag does not need it.
    private func lastEdits(of keys: [ObjectKey]) async throws -> [UInt64] {
        guard object.hasHiddenSettings else { return keys.map { _ in 0 } }
        let names: [String] = keys.map { editName($0) }
        return try await state.read { view in try names.map { try view.lastEdit(of: $0) } }
    }
}

extension APIReply {
    /// A tag covers only what its caller may read, because a digest lets a short value be guessed.
    fileprivate func jsonValue(for request: APIRequest) -> JSONValue? {
        guard case .bytes(let bytes) = body else { return nil }
        let shown: ByteBuffer = request.caller.readsValues ? bytes : bytes.hidingValues(HiddenValues())
        return JSONValue(parsing: String(buffer: shown))
    }
}
