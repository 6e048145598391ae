// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import HTTPAPI
internal import Model
internal import Replication
internal import Store

/// The settings of `fleet connect`. Their record has the token in its sealed part.
struct StoredLink: Codable, Sendable {
    static let record: RecordType<NoKey, StoredLink> = RecordType(
        "fleet", namePrefix: "link", coding: .exact)

    var url: String
    var name: String
    var role: APIRole
    var namespace: String?
    var labels: [String: String]?
    var ca: String?
    var agentId: String
    var connectedAt: Timestamp
    /// Differs for every `fleet connect`, so that the leader starts again with the new settings.
    var key: String
    /// The grant of the admin who connected the cluster.
    var grant: StoredGrant?

    init(_ request: FleetRequest, agentId: String) throws(Problem) {
        try request.validate()
        url = try HubAddress.checked(request.url, allowsHTTP: request.allowHttp == true)
        (name, role, namespace) = (request.name, request.role ?? .viewer, request.namespace)
        (labels, ca, self.agentId) = (request.labels, request.ca, agentId)
        (connectedAt, key) = (Clock.now(), newID())
    }

    var caller: Caller { Caller(kind: .fleet, name: "fleet:\(name)", role: role, namespace: namespace) }

    /// How to give the hub the role operator and keep the other settings.
    var operatorHint: String {
        var flags: String = "--name \(name) --role operator"
        if let namespace { flags += " --namespace \(namespace)" }
        if url.hasPrefix("http:") { flags += " --allow-http" }
        let repeated: [String] = [ca.map { _ in "--ca-file" }, labels.map { _ in "--label" }].compactMap { $0 }
        return "on the cluster, run `hivemind fleet connect \(url) \(flags) --token-stdin` with its token"
            + (repeated.isEmpty ? "" : ", and repeat your \(repeated.joined(separator: " and "))")
            + "; to replace a lost token, run `hivemind-fleet token revoke` and `hivemind-fleet token create`"
    }

    static func read(_ backend: NodeBackend) async throws -> StoredRecord<NoKey, StoredLink>? {
        try await backend.state.read { try $0.get(record) }
    }
}

func jsonText(_ value: some Encodable) throws -> String { String(utf8: try JSON.encodeExact(value)) }
