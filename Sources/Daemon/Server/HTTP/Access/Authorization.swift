// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// Who may do what: the role that reading and writing take, for each kind of object.
package enum Authorization {
    package typealias Verb = EndpointAccess.Verb
    package typealias Kind = EndpointAccess.Kind

    /// What a token that is bound to a namespace can do with a kind.
    enum Reach: Sendable {
        /// In its own namespace.
        case namespace
        /// As much as any other token: facts of the cluster belong to no namespace.
        case everyone
        /// Nothing.
        case cluster
    }

    struct Need: Hashable, Sendable {
        var role: APIRole
        var reach: Reach
    }

    static func need(_ verb: Verb, _ kind: Kind) -> Need {
        switch (kind, verb) {
        case (.app, .read), (.service, .read), (.task, .read), (.operation, .read), (.volume, .read), (.config, .read),
            (.secret, .read), (.event, .read), (.why, .read), (.job, .read), (.cron, .read), (.timeline, .read),
            (.route, .read), (.policy, .read), (.quota, .read), (.alert, .read), (.image, .read):
            Need(role: .viewer, reach: .namespace)
        case (.app, .write), (.task, .write), (.volume, .write), (.config, .write), (.secret, .write), (.job, .write),
            (.cron, .write), (.route, .write), (.policy, .write), (.alert, .write), (.service, .write), (.exec, _),
            (.forward, _), (.image, .write), (.login, _):
            Need(role: .operator, reach: .namespace)
        case (.node, .read), (.status, .read), (.cluster, .read), (.identity, .read):
            Need(role: .viewer, reach: .everyone)
        case (.disk, .read), (.network, .read), (.query, .read), (.metrics, .read):
            Need(role: .viewer, reach: .cluster)
        case (.admission, .read): Need(role: .viewer, reach: .namespace)
        case (.admission, .write): Need(role: .admin, reach: .cluster)
        case (.resource, .read): Need(role: .viewer, reach: .namespace)
        case (.resource, .write): Need(role: .operator, reach: .namespace)
        case (.definition, .read), (.template, .read): Need(role: .viewer, reach: .everyone)
        case (.definition, .write): Need(role: .admin, reach: .cluster)
        case (.profile, _): Need(role: .admin, reach: .cluster)
        case (.disk, .write), (.node, .write), (.template, .write): Need(role: .operator, reach: .cluster)
        case (.operation, .write), (.event, .write), (.why, .write), (.timeline, .write),
            (.status, .write), (.cluster, .write), (.network, .write), (.identity, .write), (.query, .write),
            (.metrics, .write), (.quota, .write), (.membership, _), (.security, _), (.snapshot, _), (.token, _),
            (.fleet, _), (.other, _):
            Need(role: .admin, reach: .cluster)
        }
    }

    /// - Parameter namespace: that the request names; nil for all, or for none in particular.
    /// - Throws: `forbidden`, saying what would be needed.
    package static func judge(_ caller: Caller, _ route: Route, namespace: String?) throws(Problem) {
        guard let (verb, kind) = route.endpoint.access.subject else { return }
        var caller = caller
        // What a session is for stands in its body: `SessionRoutes` asks for the right to that.
        if kind == .exec { caller.without = [] }
        try judge(caller, verb, kind, namespace: namespace)
        if caller.session != nil, issuesCredentials(route) {
            throw Problem(
                .forbidden,
                "\(caller) is a single sign-on session, which may not create or renew credentials that outlast it",
                hint: "run the command on a node, or use an admin's API token")
        }
    }

    /// The documented endpoints that the caller may use, in its own namespace if it is limited to one.
    package static func endpoints(of table: RouteTable, openTo caller: Caller) -> [String] {
        table.routes.filter { (route: Route) -> Bool in
            route.endpoint.group != nil && (try? judge(caller, route, namespace: caller.namespace)) != nil
        }.map { "\($0.endpoint.method.rawValue) \(OpenAPIDocument.path(of: $0))" }.sorted()
    }

    /// API tokens, join tokens and the settings of single sign-on. Deleting them extends no access.
    private static func issuesCredentials(_ route: Route) -> Bool {
        let path: String = route.endpoint.original.path
        if path == TokenAPI.renew.description.path { return true }
        guard route.verb == .write, route.endpoint.method != .delete else { return false }
        let roots: [String] = [TokenAPI.create.description.path, JoinTokenAPI.create.description.path, "/v1/oidc"]
        return roots.contains { path.hasPrefix($0) }
    }

    /// - Parameter action: completes "may not".
    package static func require(_ right: APIRight, of caller: Caller, to action: String) throws(Problem) {
        guard caller.without.contains(right) else { return }
        throw Problem(
            .forbidden, "\(caller) lacks the permission `\(right.rawValue)` and may not \(action)",
            hint: "ask an admin for a token with this permission")
    }

    private static func hint(for caller: Caller, toGet role: APIRole) -> String {
        switch (caller.kind, role) {
        case (.task, .operator): "deploy the app with --identity operator"
        case (.fleet, .operator): "on the cluster, run `hivemind fleet connect` again with --role operator"
        case (.fleet, _): "a hub is never an admin: run this on the cluster"
        case (_, .admin) where caller.namespace != nil: "ask an admin to run this command"
        default: "ask an admin for another token: hivemind auth token create --role \(role.rawValue)"
        }
    }

    /// Whether the caller may read the audit log, also where it is part of another answer.
    package static func mayAudit(_ caller: Caller) -> Bool { caller.role == .admin }

    package static func judge(_ caller: Caller, _ verb: Verb, _ kind: Kind, namespace: String?) throws(Problem) {
        let need = need(verb, kind)
        guard caller.role >= need.role else {
            throw Problem(
                .forbidden,
                "\(caller) is \(caller.role.phrase) and may not \(verb.rawValue) \(kind.plural): this requires "
                    + (need.role == .admin ? need.role.phrase : "\(need.role.phrase) or an admin"),
                hint: hint(for: caller, toGet: need.role)
            ).because(need.role == .admin ? .needsAdmin : .needsOperator)
        }
        if let right = kind.right { try require(right, of: caller, to: right.phrase) }
        guard let own = caller.namespace else { return }
        switch need.reach {
        case .everyone: return
        case .namespace:
            guard namespace == own else {
                throw Problem(
                    .forbidden,
                    "\(caller) is limited to namespace `\(own)` and may not \(verb.rawValue) \(kind.plural) in "
                        + (namespace.map { Validation.shown($0) } ?? "all namespaces"),
                    hint: "use --namespace \(own), or ask an admin for a token for another namespace")
            }
        case .cluster:
            throw Problem(
                .forbidden,
                "\(caller) is limited to namespace `\(own)` and may not \(verb.rawValue) \(kind.plural): this "
                    + "requires cluster-wide access",
                hint: "ask an admin for a token without --namespace")
        }
    }
}

extension Authorization {
    /// Whoever may not mount a directory of the node may not have files written or read there either, nor have the node speak with
    /// its neighbours: who shows no certificate that the world believes may be one of them.
    package static func judge(_ caller: Caller, backupsIn place: String, _ bucket: BucketAccess?) throws(Problem) {
        guard let own = caller.namespace else { return }
        let hint = "ask an operator who is not limited to a namespace"
        guard place.hasPrefix(BucketPlace.scheme) else {
            throw Problem(
                .forbidden,
                "\(caller) is limited to namespace `\(own)` and may not use \(Validation.shown(place)) on the node",
                hint: hint)
        }
        guard let endpoint = bucket?.endpoint, try !BucketHost(endpoint).isSecure else { return }
        throw Problem(
            .forbidden,
            "\(caller) is limited to namespace `\(own)` and may not make the node connect to "
                + "\(Validation.shown(endpoint))",
            hint: "use https, or \(hint)")
    }
}

extension APIRole {
    var phrase: String { self == .viewer ? "a viewer" : "an \(rawValue)" }
}

extension APIRight {
    fileprivate var phrase: String {
        switch self {
        case .exec: "run programs or copy files in containers"
        case .secret: "read or change secrets"
        case .forward: "connect to container ports"
        }
    }
}

extension Authorization.Kind {
    /// One that a token may be made without.
    fileprivate var right: APIRight? {
        switch self {
        case .exec: .exec
        case .secret: .secret
        case .forward: .forward
        case .app, .service, .task, .operation, .volume, .config, .event, .job, .cron, .timeline, .alert, .route,
            .policy, .quota, .admission, .resource, .definition, .template, .why, .image, .login, .disk, .node, .status,
            .cluster, .network, .identity, .query, .metrics, .profile, .membership, .security, .snapshot, .token,
            .fleet, .other:
            nil
        }
    }

    var plural: String {
        switch self {
        case .app, .service, .task, .operation, .volume, .config, .secret, .event, .image, .login, .node, .network,
            .token, .job, .cron, .alert, .route, .quota, .template:
            rawValue + "s"
        case .snapshot: "the cluster's backups or their recovery code"
        case .query: "queries"
        case .disk: "node disks"
        case .policy: "network policies"
        case .admission: "admission policies"
        case .resource: "custom resources"
        case .definition: "resource definitions"
        case .exec: "into containers"
        case .forward: "to ports of containers"
        case .membership: "the cluster membership"
        case .security: "certificates"
        case .fleet: "the fleet link"
        case .why: "diagnostics"
        case .timeline: "the event history"
        case .identity: "its own identity"
        case .status, .cluster: "the cluster state"
        case .metrics: rawValue
        case .profile: "profiles of the daemon"
        case .other: "this resource"
        }
    }
}

// MARK: - can-i

extension Authorization {
    /// Words of people for verbs.
    private static let verbs: [String: Verb] = [
        "read": .read, "get": .read, "list": .read, "ls": .read, "info": .read, "logs": .read, "watch": .read,
        "write": .write, "create": .write, "put": .write, "set": .write, "update": .write, "patch": .write,
        "deploy": .write, "scale": .write, "restart": .write, "delete": .write, "rm": .write, "pull": .write,
        "stop": .write, "start": .write, "rollback": .write, "kill": .write, "exec": .write, "cp": .write,
        "forward": .write, "import": .write, "drain": .write, "rebalance": .write, "cordon": .write, "label": .write,
        "revoke": .write,
    ]

    /// - Throws: `badRequest` for an unknown word.
    package static func verb(_ text: String) throws(Problem) -> Verb {
        guard let verb = verbs[text] else {
            throw Problem(
                .badRequest, "unknown verb \(Validation.shown(text))",
                hint: "use read or write, or one of \(verbs.keys.sorted().joined(separator: ", "))")
        }
        return verb
    }

    /// Singular or plural.
    package static func kind(_ text: String) throws(Problem) -> Kind {
        let known = Kind.allCases.filter { $0 != .other }
        guard let kind = known.first(where: { text == $0.rawValue || text == $0.rawValue + "s" }) else {
            throw Problem(
                .badRequest, "unknown object kind \(Validation.shown(text))",
                hint: "use one of \(known.map(\.rawValue).joined(separator: ", "))")
        }
        return kind
    }
}
