// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Idioms
internal import Model

/// A request to the Kubernetes API that Hivemind can answer.
struct ProxyRequest: Equatable {
    enum Action: Equatable {
        case list, get, log, getScale, delete
        /// The reply is a `Scale` for the subresource `scale`, and otherwise the deployment.
        case scale(replicas: Int64, isSubresource: Bool)
    }

    var action: Action = .list
    var resource: String = ""
    var namespace: String?
    var name: String = ""
    /// The percent-encoded parameters.
    var query: [String] = []

    private static let groups: [String: [String]] = [
        "nodes": ["api", "v1"], "namespaces": ["api", "v1"], "pods": ["api", "v1"], "services": ["api", "v1"],
        "deployments": ["apis", "apps", "v1"],
    ]
    private static let supported: String =
        "the proxy reads nodes, namespaces, pods, pod logs, services and deployments, and scales and deletes "
        + "deployments; use /v1 for everything else"

    /// - Throws: `notFound` for another path and `methodNotAllowed` for another method, with their names; `badRequest`.
    init(method: String, path: String, body: JSONValue) throws(Problem) {
        let halves: [Substring] = path.parts(between: "?", maxSplits: 1)
        // Kubernetes' clients encode a space as `+`.
        query = halves.dropFirst().flatMap { $0.split(separator: "&") }.map { String($0.replacing("+", with: "%20")) }
        let subresource: String? = try read(path: String(halves[0]))
        let isDeployment: Bool = resource == "deployments" && !name.isEmpty
        switch method {
        case "GET" where subresource == nil: action = name.isEmpty ? .list : .get
        case "GET": action = subresource == "log" ? .log : .getScale
        case "DELETE" where isDeployment && subresource == nil:
            try Self.check(body, keys: ["kind", "apiVersion", "gracePeriodSeconds"])
            action = .delete
        case "PUT" where subresource == "scale", "PATCH" where isDeployment:
            try Self.check(
                body, keys: subresource == nil ? ["spec"] : ["kind", "apiVersion", "metadata", "spec", "status"])
            try Self.check(body["spec"] ?? .null, keys: ["replicas"])
            guard let replicas = body.member(["spec", "replicas"]).integer else {
                throw Problem(.badRequest, "`spec.replicas` is missing", hint: #"send {"spec": {"replicas": 3}}"#)
            }
            action = .scale(replicas: replicas, isSubresource: subresource != nil)
        default:
            throw Problem(
                .methodNotAllowed, "method \(Validation.shown(method)) is not supported for `\(resource)`",
                hint: Self.supported)
        }
        // Ignoring a parameter such as `dryRun` would make a change that the client does not want.
        guard method == "GET" || query.isEmpty else {
            throw Problem(
                .badRequest, "a change cannot have query parameters", hint: "remove them: nothing was changed")
        }
    }

    /// Sets the resource, the namespace and the name.
    /// - Returns: the subresource.
    private mutating func read(path: String) throws(Problem) -> String? {
        let unknown: Problem = Problem(
            .notFound, "the Kubernetes path \(Validation.shown(path)) is not supported",
            hint: Self.supported)
        let all: [String] = path.split(separator: "/").map(String.init)
        let group: [String] = Array(all.prefix(all.first == "apis" ? 3 : 2))
        var parts: [String] = Array(all.dropFirst(group.count))
        if parts.count > 2, parts[0] == "namespaces" { (namespace, parts) = (parts[1], Array(parts.dropFirst(2))) }
        guard (1...3).contains(parts.count) else { throw unknown }
        (resource, name) = (parts[0], parts.count > 1 ? parts[1] : "")
        guard Self.groups[resource] == group else {
            throw Problem(
                .notFound,
                "the Kubernetes resource \(Validation.shown(resource)) of \(Validation.shown(group.joined(separator: "/"))) "
                    + "is not supported", hint: Self.supported)
        }
        let isClusterWide: Bool = resource == "nodes" || resource == "namespaces"
        guard isClusterWide ? namespace == nil : namespace != nil || name.isEmpty else { throw unknown }
        if let namespace { try Validation.name(namespace, kind: "namespace") }
        guard parts.count == 3 else { return nil }
        guard ["pods/log", "deployments/scale"].contains("\(resource)/\(parts[2])") else {
            throw Problem(
                .notFound, "the subresource \(Validation.shown(parts[2])) of `\(resource)` is not supported",
                hint: Self.supported)
        }
        return parts[2]
    }

    private static func check(_ value: JSONValue, keys: [String]) throws(Problem) {
        guard value != .null else { return }
        guard case .object(let members) = value else {
            throw Problem(.badRequest, "`body` is not a JSON object", hint: "use a merge patch, not a JSON patch")
        }
        guard let other = members.keys.sorted().first(where: { !keys.contains($0) }) else { return }
        throw Problem(
            .badRequest, "the field \(Validation.shown(other)) is not supported: nothing was changed", hint: supported)
    }
}
