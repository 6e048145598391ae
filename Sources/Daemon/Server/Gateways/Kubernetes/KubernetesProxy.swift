// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import HTTPAPI
internal import HTTPTypes
internal import Model
internal import NIOCore

/// `POST /api/k8s/proxy`. It calls other routes as its caller, so those authorize and audit the request.
struct KubernetesProxy {
    /// Takes `{method, path, body}`. An operator can also delete a deployment, and set its `spec.replicas`. A pod is a
    /// task, and a deployment an app. `kubectl` cannot use these paths. The `fieldSelector` of lists supports
    /// `metadata.name`, `metadata.namespace`, `spec.nodeName` and `status.phase`.
    static let endpoint: Endpoint<RawBody, RawBody> = Endpoint(
        .post, "/api/k8s/proxy", access: .read(.status), group: .events,
        summary: "Translate a request to the Kubernetes API", bodyType: "application/json",
        replyType: "application/json")

    /// The error reply of another route, which has already audited it.
    private struct Refusal: Error {
        var reply: APIReply
    }

    private let request: APIRequest
    private let wanted: ProxyRequest

    static func reply(to request: APIRequest) async throws -> APIReply {
        guard let json = JSONValue(parsing: String(buffer: request.body)), let path = json["path"]?.text,
            let method = (json["method"] ?? "GET").text
        else {
            throw Problem(
                .badRequest, "the body is not a JSON object with a `method` and a `path`",
                hint: #"for example {"method": "GET", "path": "/api/v1/namespaces/default/pods"}"#)
        }
        let wanted: ProxyRequest = try ProxyRequest(
            method: method.uppercased(), path: path, body: json["body"] ?? .null)
        do { return try await KubernetesProxy(request: request, wanted: wanted).run() } catch let refusal as Refusal {
            return refusal.reply
        }
    }

    private func run() async throws -> APIReply {
        let name: String = percentEncoded(wanted.name)
        switch wanted.action {
        case .list: return try await call("GET", "/api/k8s/\(wanted.resource)", wanted.query)
        case .log: return try await call("GET", "/api/k8s/logs/\(wanted.namespace ?? "")/\(name)", wanted.query)
        case .get: return .json(tree: try await object())
        case .getScale: return .json(tree: KubernetesObjects.scale(of: try await object()))
        case .delete:
            // Deleting an unknown app succeeds in /v1, and is an error in Kubernetes.
            _ = try await object()
            _ = try await call("DELETE", "/v1/apps/\(name)")
            let details: JSONValue = ["name": .text(wanted.name), "group": "apps", "kind": "deployments"]
            return .json(tree: ["kind": "Status", "apiVersion": "v1", "status": "Success", "details": details])
        case .scale(let replicas, let isSubresource):
            _ = try await call("POST", "/v1/apps/\(name)/scale", body: #"{"replicas":\#(replicas)}"#)
            let deployment: JSONValue = try await object()
            return .json(tree: isSubresource ? KubernetesObjects.scale(of: deployment) : deployment)
        }
    }

    private func object() async throws -> JSONValue {
        let query: [String] = [
            "fieldSelector=" + percentEncoded("metadata.name=\(wanted.name)"), "consistency=linearizable",
        ]
        if case .bytes(let bytes) = try await call("GET", "/api/k8s/\(wanted.resource)", query).body,
            let items = JSONValue(parsing: String(buffer: bytes))?["items"]?.array,
            let item = items.first(where: { $0.member(["metadata", "name"]).text == wanted.name })
        {
            return item
        }
        throw Problem(
            .notFound, "\(wanted.resource) \(Validation.shown(wanted.name)) not found",
            hint: "list them with GET /api/k8s/\(wanted.resource)")
    }

    private func call(_ method: String, _ path: String, _ query: [String] = [], body: String = "") async throws
        -> APIReply
    {
        // The first of two equal parameters counts, so the query cannot replace the namespace of the path.
        let pairs: [String] = (wanted.namespace.map { ["namespace=\($0)"] } ?? []) + query
        let call: LocalCall = LocalCall(method, path + "?" + pairs.joined(separator: "&"), body: Array(body.utf8))
        let reply: APIReply = await request.api.open(call, as: request.caller)
        guard reply.status.code < 400 else { throw Refusal(reply: reply) }
        return reply
    }
}
