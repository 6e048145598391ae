// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
internal import HTTPTypes
package import Model
package import Store

extension Authorization {
    /// What a request is in the record of who changed or entered what; nil for one that only reads.
    static func act(of caller: Caller, _ route: Route, _ request: APIRequest) -> Act? {
        let (verb, kind) = (route.verb, route.kind)
        // Whoever may do nothing in particular is nobody.
        guard verb == .write, caller.kind != .anybody, route.method != .get, route.isAudited else { return nil }
        // Whoever opens a session names a task by its id, which nobody knows later: `entering` says more. What goes through
        // it is not ours to keep.
        if kind == .exec { return nil }
        let texts = Route.parts(of: route.endpoint.original.path).map { part in
            if case .text(let text) = part { text } else { "" }
        }
        // `POST /v1/apps/{name}/scale` scales.
        let last = texts.last.flatMap { $0.isEmpty || texts.count < 4 ? nil : $0 }
        let what =
            last ?? ["POST": "create", "PUT": "put", "PATCH": "change", "DELETE": "delete"][route.method.rawValue]
        // An alert may be in none.
        let standard = kind == .alert ? "" : ObjectKey.defaultNamespace
        var name = request.names["name"] ?? request.names["id"] ?? request.names["registry"]
        // What gets its name by the request has none in the path.
        if name == nil, route.body == .json { name = (try? request.json(NamedRequest.self))?.name }
        return Act(
            at: Clock.now(), actor: caller.label,
            what: what ?? route.method.rawValue, kind: kind.rawValue,
            namespace: need(verb, kind).reach == .namespace ? request.query["namespace"] ?? standard : "",
            name: name ?? "")
    }

    /// Of a session into a running container.
    package static func entering(_ task: TaskView, by caller: Caller, for purpose: SessionPurpose) -> Act {
        let what: String =
            switch purpose {
            case .run: "exec"
            case .attach, .join: "attach"
            case .port: "port-forward"
            case .readFiles, .writeFiles: "cp"
            }
        let service: String = task.service == task.app ? task.app : "\(task.app)/\(task.service)"
        let name: String = task.replica.map { "\(service).\($0)" } ?? task.id.raw
        return Act(
            at: Clock.now(), actor: caller.label, what: what, kind: Kind.task.rawValue, namespace: task.namespace,
            name: name, app: task.app)
    }
}

extension Act {
    private static let releasing = [Authorization.Kind.app, .secret, .config].map(\.rawValue)

    /// Keeps the entry of the log that it wrote, if that may have made releases: all else answers with an index that may be
    /// somebody else's deploy.
    package mutating func note(_ reply: APIReply) {
        guard Self.releasing.contains(kind), let index = reply.headers[.hivemindIndex].flatMap({ UInt64($0) }) else {
            return
        }
        writes = [index]
    }
}

private struct NamedRequest: Codable {
    var name: String?
}
