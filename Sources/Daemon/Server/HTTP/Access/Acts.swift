// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
internal import HTTPTypes
package import Model
package import Store

extension Authorization {
    /// Nil for GET.
    static func context(of request: APIRequest, _ route: Route) -> RequestContext? {
        guard route.method != .get else { return nil }
        // A session is recorded by `entering`, which names the task. Its input and output are not recorded.
        let isAudited = route.verb == .write && !route.isPublic && route.isAudited && route.kind != .exec
        let isConfirmed: Bool = request.headers[.hivemindConfirm] == SharedWriteConsent.confirmation
        return RequestContext(
            caller: request.caller, act: act(of: request, route), isAudited: isAudited,
            confirmsSharedWrites: isConfirmed)
    }

    /// The action in the audit records of an endpoint.
    /// - Parameter parts: of the endpoint's path.
    static func action(of endpoint: EndpointDescription, parts: [Route.Part]) -> String {
        guard endpoint.method != .get else { return "read" }
        let kind: Kind? = endpoint.access.subject?.kind
        let path: String = endpoint.original.path
        let texts: [String] = (path == endpoint.path ? parts : Route.parts(of: path)).map { part in
            if case .text(let text) = part { text } else { "" }
        }
        // `POST /v1/apps/{name}/scale` scales, and `POST /v1/images/pull` pulls.
        var last = texts.last.flatMap {
            $0.isEmpty || texts.count < (kind == .image || kind == .alert ? 3 : 4) ? nil : $0
        }
        // `begin` or `end` alone would not name the upgrade.
        if texts.dropLast().last == "upgrade" { last = last.map { $0 + "-upgrade" } }
        let method: String = endpoint.method.rawValue
        return last ?? ["POST": "create", "PUT": "put", "PATCH": "change", "DELETE": "delete"][method] ?? method
    }

    private static func act(of request: APIRequest, _ route: Route) -> Act {
        let (verb, kind) = (route.verb, route.kind)
        // An alert may be in none.
        let standard = kind == .alert ? "" : ObjectKey.defaultNamespace
        return Act(
            by: request.caller, what: route.action, kind: kind,
            namespace: need(verb, kind).reach == .namespace ? request.query["namespace"] ?? standard : "",
            name: request.names["name"] ?? request.names["id"] ?? "")
    }

    /// The audit record of a request that was denied, or of a token's change that was rejected; nil for other errors.
    static func refusal(_ problem: Problem, of request: APIRequest, _ route: Route, status: Int) -> Act? {
        guard !route.isPublic else { return nil }
        let isDenied = problem.code == .forbidden
        let isRejectedChange =
            (400..<500).contains(status) && request.caller.kind != .socket && request.changeContext?.isAudited == true
            && request.query["dry_run"] == nil
        guard isDenied || isRejectedChange else { return nil }
        var act = request.changeContext?.act ?? act(of: request, route)
        // Other messages may repeat parts of the body, such as the values of variables.
        act.refusal = isDenied || status == 409 ? Act.capped(problem.detail) : problem.code.rawValue
        return act
    }

    /// The audit record of a token that was not accepted.
    static func refusal(_ problem: Problem, from address: String?) -> Act {
        var act = Act(
            at: Clock.now(), actor: "unknown", what: "authenticate", kind: Kind.token.rawValue, namespace: "",
            name: address.map { "from \($0)" } ?? "")
        (act.source, act.refusal) = ("unknown", Act.capped(problem.detail))
        return act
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
        var act = Act(by: caller, what: what, kind: .task, namespace: task.namespace, name: name)
        act.app = task.app
        return act
    }
}

extension Act {
    static let textBytesMax = 256

    package init(by caller: Caller, what: String, kind: Authorization.Kind, namespace: String, name: String) {
        self.init(
            at: Clock.now(), actor: Self.capped(caller.label), what: what, kind: kind.rawValue,
            namespace: Self.capped(namespace), name: Self.capped(name))
        address = caller.address
        // A tenant can start any number of tasks, so those of one namespace count as one source.
        source =
            switch caller.kind {
            case .token: "token:\(caller.session?.owner ?? caller.token ?? "")"
            case .task: "tasks:\(caller.namespace ?? "")"
            case .socket, .certificate, .fleet, .anybody: caller.kind.rawValue
            }
    }

    /// At most `textBytesMax` bytes on one line.
    package static func capped(_ text: String) -> String {
        if text.utf8.count <= textBytesMax, text.utf8.allSatisfy({ (32..<127).contains($0) }) { return text }
        var result = ""
        for scalar in text.unicodeScalars {
            guard result.utf8.count + UTF8.width(scalar) <= textBytesMax - 3 else { return result + "..." }
            result.unicodeScalars.append(scalar.properties.generalCategory == .control ? " " : scalar)
        }
        return result
    }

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
