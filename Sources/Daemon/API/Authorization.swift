// SPDX-License-Identifier: Apache-2.0
internal import HTTPTypes
internal import Model

/// Who asks.
struct Caller: Hashable, Sendable {
    enum Kind: String, Sendable { case socket, certificate, token, task, anybody }

    var kind: Kind
    /// Of the token or the node.
    var name: String
    /// Id of the token, or of the task.
    var token: String?
    var role: APIRole
    /// Nil: all.
    var namespace: String?
    var expiresAt: Timestamp?
    /// Rights of its role that it does not have.
    var without: [APIRight] = []

    /// Whoever may open the socket.
    static let root = Caller(kind: .socket, name: "root", role: .admin)
    /// Asks for what anybody may see.
    static let nobody = Caller(kind: .anybody, name: "", role: .viewer)
}

/// Who may do what: the role that reading and writing take, for each kind of object. A path that is not in the table
/// takes an admin.
enum Authorization {
    enum Verb: String, Sendable { case read, write }

    /// What paths are about; named as people name it to `can-i`.
    enum Kind: String, Sendable, CaseIterable {
        case app, service, task, operation, volume, config, secret, event, job, cron, timeline, alert, route
        case policy, quota
        case why
        case image, login
        /// Programs and files in containers, and their ports.
        case exec, forward
        case node, status, cluster, network, identity
        case query, metrics
        case membership, security, snapshot, token
        case other
    }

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
        case (.image, .read), (.network, .read), (.query, .read), (.metrics, .read):
            Need(role: .viewer, reach: .cluster)
        // Whoever deploys has to know for which registries there is a login; a viewer does not.
        case (.image, .write), (.node, .write), (.login, _): Need(role: .operator, reach: .cluster)
        case (.operation, .write), (.event, .write), (.why, .write), (.timeline, .write),
            (.status, .write), (.cluster, .write), (.network, .write), (.identity, .write), (.query, .write),
            (.metrics, .write), (.quota, .write), (.membership, _), (.security, _), (.snapshot, _), (.token, _),
            (.other, _):
            Need(role: .admin, reach: .cluster)
        }
    }

    /// What a route does to what.
    static func subject(of route: Route) -> (verb: Verb, kind: Kind) {
        let meaning = route.meaning
        let texts = meaning.parts.map { part in
            if case .text(let text) = part { text } else { "" }
        }
        let verb: Verb = meaning.method == .get ? .read : .write
        if texts.first == "api" { return (verb, monitored(texts.dropFirst())) }
        if texts == ["ws"] { return (verb, .event) }
        // A model is asked, and stays as it is.
        if texts.first == "openai" { return (.read, .app) }
        guard texts.first == "v1", texts.count > 1 else { return (verb, texts == ["metrics"] ? .metrics : .other) }
        switch texts[1] {
        case "apps": return (verb, .app)
        // What becomes of a file is said, and nothing is changed.
        case "compose", "models": return (.read, .app)
        case "services", "external-services": return (verb, .service)
        case "tasks", "logs", "stats", "metrics": return (verb, .task)
        case "operations": return (verb, .operation)
        // Files of models are volumes; a hub is asked by the node, which reaches more than whoever asks.
        case "volumes", "weights", "weights-rooms", "hub": return (verb, .volume)
        case "configs": return (verb, .config)
        case "secrets": return (verb, .secret)
        case "events": return (verb, .event)
        case "jobs": return (verb, .job)
        case "crons": return (verb, .cron)
        case "timeline": return (verb, .timeline)
        case "alerts": return (verb, .alert)
        case "routes", "route-checks", "route-logs": return (verb, .route)
        case "network-policies", "egress-policies", "network-matrix", "network-default": return (verb, .policy)
        case "quotas": return (verb, .quota)
        // A rule is one for all namespaces.
        case "certificate-authority", "alert-rules": return verb == .read ? (verb, .status) : (verb, .security)
        // An address of a webhook or log target is a secret of the cluster.
        case "notify", "log-targets": return (verb, .token)
        // For whoever asks, as which it may do what it may.
        case "page": return (.read, .identity)
        // Who did what is the business of those who say who may.
        case "audit": return (verb, .token)
        case "why": return (verb, .why)
        // All of it acts on a container; which right it takes depends on what it is for.
        case "sessions": return (.write, .exec)
        // All files of an image: those of a container take an operator, too.
        case "images" where texts.dropFirst(2) == ["archive"]: return (.write, .image)
        // Most of what a disk has are images, and those are what is removed.
        case "images", "system": return (verb, .image)
        case "registries": return (verb, .login)
        // What the API takes is no secret of anybody's.
        case "status", "schema", "openapi.json": return (verb, .status)
        // Whoever says which addresses are believed says who clients are.
        case "network", "networks", "route-fronts": return (verb, .network)
        case "whoami", "can-i": return (verb, .identity)
        // SQL travels in a body, and cannot write.
        case "query": return (.read, .query)
        case "rebalance": return (verb, .node)
        case "nodes": return meaning.method == .delete ? (verb, .membership) : (verb, .node)
        // All below it is about who belongs to it.
        case "cluster": return texts.count == 2 ? (verb, .cluster) : (verb, .membership)
        case "snapshots", "backup": return (verb, .snapshot)
        case "tokens": return (verb, .token)
        case "security": return (verb, .security)
        default: return (verb, .other)
        }
    }

    /// What the paths of monitors are about: the same as those that say it otherwise.
    private static func monitored(_ texts: ArraySlice<String>) -> Kind {
        switch texts.joined(separator: "/") {
        case "health/detailed", "status/features", "status/connectivity": .status
        case "metrics/runtime": .metrics
        case "realtime/events": .event
        case "realtime/logs": .task
        default: .other
        }
    }

    /// - Parameter namespace: that the request names; nil for all, or for none in particular.
    /// - Throws: `forbidden`, saying what would be needed.
    static func judge(_ caller: Caller, _ route: Route, namespace: String?) throws(Problem) {
        if route.isPublic { return }
        let (verb, kind) = subject(of: route)
        var caller = caller
        // What a session is for stands in its body: `SessionRoutes` asks for the right to that.
        if kind == .exec { caller.without = [] }
        try judge(caller, verb, kind, namespace: namespace)
    }

    static func judge(_ caller: Caller, _ verb: Verb, _ kind: Kind, namespace: String?) throws(Problem) {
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
    static func judge(_ caller: Caller, _ spec: AppSpec) throws(Problem) {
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
        for service in spec.services {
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
    static func judge(_ caller: Caller, backupsIn place: String, _ bucket: BucketAccess?) throws(Problem) {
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

extension Caller {
    /// For people who look at what was done.
    var label: String { kind == .token && name.isEmpty ? token ?? "" : name }
}

extension Caller: CustomStringConvertible {
    /// For refusals and logs.
    var description: String {
        switch kind {
        case .socket: "whoever opened the socket"
        case .anybody: "anybody"
        case .certificate: "node `\(name)`"
        case .task: "a container of `\(name)`"
        case .token: name.isEmpty ? "token \(token ?? "")" : "token \(token ?? "") (`\(name)`)"
        }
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
    static func verb(_ text: String) throws(Problem) -> Verb {
        guard let verb = verbs[text] else {
            throw Problem(
                .badRequest, "unknown verb \(Validation.shown(text))",
                hint: "use read or write, or one of \(verbs.keys.sorted().joined(separator: ", "))")
        }
        return verb
    }

    /// Singular or plural.
    static func kind(_ text: String) throws(Problem) -> Kind {
        let known = Kind.allCases.filter { $0 != .other }
        guard let kind = known.first(where: { text == $0.rawValue || text == $0.rawValue + "s" }) else {
            throw Problem(
                .badRequest, "unknown kind of object \(Validation.shown(text))",
                hint: "use one of \(known.map(\.rawValue).joined(separator: ", "))")
        }
        return kind
    }
}
