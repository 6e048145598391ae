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
            (.route, .read), (.policy, .read), (.quota, .read), (.alert, .read):
            Need(role: .viewer, reach: .namespace)
        case (.app, .write), (.task, .write), (.volume, .write), (.config, .write), (.secret, .write), (.job, .write),
            (.cron, .write), (.route, .write), (.policy, .write), (.alert, .write), (.service, .write), (.exec, _),
            (.forward, _):
            Need(role: .operator, reach: .namespace)
        case (.node, .read), (.status, .read), (.cluster, .read), (.identity, .read):
            Need(role: .viewer, reach: .everyone)
        case (.image, .read), (.disk, .read), (.network, .read), (.query, .read), (.metrics, .read):
            Need(role: .viewer, reach: .cluster)
        // Whoever deploys has to know for which registries there is a login; a viewer does not.
        case (.image, .write), (.disk, .write), (.node, .write), (.login, _): Need(role: .operator, reach: .cluster)
        case (.operation, .write), (.event, .write), (.why, .write), (.timeline, .write),
            (.status, .write), (.cluster, .write), (.network, .write), (.identity, .write), (.query, .write),
            (.metrics, .write), (.quota, .write), (.membership, _), (.security, _), (.snapshot, _), (.token, _),
            (.other, _):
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
    }

    package static func judge(_ caller: Caller, _ verb: Verb, _ kind: Kind, namespace: String?) throws(Problem) {
        let need = need(verb, kind)
        guard caller.role >= need.role else {
            throw Problem(
                .forbidden,
                "\(caller) is \(caller.role.phrase) and may not \(verb.rawValue) \(kind.plural): that takes "
                    + (need.role == .admin ? need.role.phrase : "\(need.role.phrase) or an admin"),
                hint: caller.kind == .task && need.role == .operator
                    ? "deploy it with --identity operator"
                    : "ask an admin for another token: hivemind auth token create --role \(need.role.rawValue)")
        }
        if let right = kind.right, caller.without.contains(right) {
            throw Problem(
                .forbidden, "\(caller) was made without the right `\(right.rawValue)` and may not \(right.phrase)",
                hint: "ask an admin for a token that has it")
        }
        guard let own = caller.namespace else { return }
        switch need.reach {
        case .everyone: return
        case .namespace:
            guard namespace == own else {
                throw Problem(
                    .forbidden,
                    "\(caller) is bound to namespace `\(own)` and may not \(verb.rawValue) \(kind.plural) of "
                        + (namespace.map { Validation.shown($0) } ?? "all namespaces"),
                    hint: "use --namespace \(own), or ask an admin for a token of another namespace")
            }
        case .cluster:
            throw Problem(
                .forbidden,
                "\(caller) is bound to namespace `\(own)` and may not \(verb.rawValue) \(kind.plural), which are in none",
                hint: "ask an admin for a token without --namespace")
        }
    }
}

extension Authorization {
    /// Whoever is bound to a namespace must not leave it through the machine: no directories and devices of the node, no
    /// capabilities beyond what every container has.
    /// Nobody gives a container more than they have.
    package static func judge(_ caller: Caller, _ spec: AppSpec) throws(Problem) {
        if let role = spec.services.compactMap(\.identity).max(), role > caller.role {
            throw Problem(
                .forbidden, "\(caller) is \(caller.role.phrase) and may not make a container \(role.phrase)",
                hint: "give it no more than --identity \(caller.role.rawValue)")
        }
        if let right = caller.without.first, spec.services.contains(where: { $0.identity == .operator }) {
            throw Problem(
                .forbidden,
                "\(caller) was made without the right `\(right.rawValue)` and may not make a container an operator",
                hint: "give it no more than --identity viewer")
        }
        // Whatever runs there could print them.
        if caller.without.contains(.secret), let service = spec.services.first(where: { !$0[.secret].isEmpty }) {
            throw Problem(
                .forbidden,
                "\(caller) was made without the right `secret` and may not deploy `\(service.name)`, which has secrets",
                hint: "ask an admin for a token that has it")
        }
        guard let own = caller.namespace else { return }
        let hint = "ask an operator who is not bound to a namespace to deploy it"
        for service in spec.services.flatMap(\.containers) {
            for mount in service.mounts {
                if let export = mount.export {
                    throw Problem(
                        .forbidden,
                        "\(caller) is bound to namespace `\(own)` and may not mount NFS \(Validation.shown(export.source))",
                        hint: hint)
                }
                guard case .bind(let path) = mount.source else { continue }
                throw Problem(
                    .forbidden,
                    "\(caller) is bound to namespace `\(own)` and may not mount \(Validation.shown(path)) of the node",
                    hint: hint)
            }
            if service.options?.network == .host {
                throw Problem(
                    .forbidden, "\(caller) is bound to namespace `\(own)` and may not use the network of the node",
                    hint: hint)
            }
            if let lifted = service.options?.unconfined?.first {
                throw Problem(
                    .forbidden, "\(caller) is bound to namespace `\(own)` and may not run with \(lifted.option)",
                    hint: hint)
            }
            if service.options?.hostProcesses == true {
                throw Problem(
                    .forbidden, "\(caller) is bound to namespace `\(own)` and may not see the processes of the node",
                    hint: hint)
            }
            if let device = service.options?.devices?.first?.source
                ?? (service.options?.privileged == true ? "/dev" : service.resources.reservedDevices?.first?.kind)
            {
                throw Problem(
                    .forbidden,
                    "\(caller) is bound to namespace `\(own)` and may not use \(Validation.shown(device)) of the node",
                    hint: hint)
            }
            if let capability = service.capabilitiesAdd.first {
                throw Problem(
                    .forbidden, "\(caller) is bound to namespace `\(own)` and may not add \(capability)", hint: hint)
            }
        }
    }
}

extension Authorization {
    /// Whoever may not mount a directory of the node may not have files written or read there either, nor have the node speak with
    /// its neighbours: who shows no certificate that the world believes may be one of them.
    package static func judge(_ caller: Caller, backupsIn place: String, _ bucket: BucketAccess?) throws(Problem) {
        guard let own = caller.namespace else { return }
        let hint = "ask an operator who is not bound to a namespace"
        guard place.hasPrefix(BucketPlace.scheme) else {
            throw Problem(
                .forbidden,
                "\(caller) is bound to namespace `\(own)` and may not use \(Validation.shown(place)) of the node",
                hint: hint)
        }
        guard let endpoint = bucket?.endpoint, try !BucketHost(endpoint).isSecure else { return }
        throw Problem(
            .forbidden,
            "\(caller) is bound to namespace `\(own)` and may not have the node call \(Validation.shown(endpoint))",
            hint: "use https, or \(hint)")
    }
}

extension APIRole {
    fileprivate var phrase: String { self == .viewer ? "a viewer" : "an \(rawValue)" }
}

extension APIRight {
    fileprivate var phrase: String {
        switch self {
        case .exec: "run programs or copy files in containers"
        case .secret: "see or change secrets"
        case .forward: "connect to ports of containers"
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
        default: nil
        }
    }

    var plural: String {
        switch self {
        case .app, .service, .task, .operation, .volume, .config, .secret, .event, .image, .login, .node, .network,
            .snapshot, .token, .job, .cron, .alert, .route, .quota:
            rawValue + "s"
        case .query: "queries"
        case .disk: "the disks of nodes"
        case .policy: "network policies"
        case .exec: "into containers"
        case .forward: "to ports of containers"
        case .membership: "what the cluster consists of"
        case .security: "certificates"
        case .why: "reasons"
        case .timeline: "what happened"
        case .identity: "its own identity"
        case .status, .cluster: "the state of the cluster"
        case .metrics: rawValue
        case .other: "what this path is about"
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
                .badRequest, "unknown kind of object \(Validation.shown(text))",
                hint: "use one of \(known.map(\.rawValue).joined(separator: ", "))")
        }
        return kind
    }
}
