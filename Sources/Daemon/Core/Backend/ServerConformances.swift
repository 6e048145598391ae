// SPDX-License-Identifier: Apache-2.0
package import HTTPAPI
package import Model
internal import Replication
internal import Secrets
package import Store

extension NodeBackend: APINode {
    /// As this node knows it: nobody else is needed.
    package func apiToken(_ id: String) async throws -> APITokenRow? {
        // It would never hear that a token was revoked.
        guard !membership.isRemoved() else {
            throw Problem(
                .noLeader, "this node was removed from its cluster, and accepts no tokens",
                hint: "use another node; to reset this one, run on it: hivemind cluster leave")
        }
        return try await state.read { try $0.apiToken(id) ?? $0.sessionToken(id) }
    }

    package func record(_ act: Act) { acts.record(act) }

    package func recordDurably(_ act: Act) async { await acts.recordDurably(act) }

    package func tokenRotation(_ id: String) async throws -> TokenRotation? {
        try await state.read { try $0.get(TokenRotation.records, id) }?.value
    }

    /// Name of the node of this cluster that is named by one of the alternative names of a certificate.
    package func node(named names: [String]) async throws -> String? {
        try await state.read { [identity] view in
            let clusters = [identity.clusterID, identity.formerClusterID].compactMap { $0 }
            return try view.nodes().first { node in
                clusters.contains { names.contains(PeerConfiguration.uri(clusterID: $0, node: node.id)) }
            }?.name
        }
    }

    package func hasNode(named name: String) async throws -> Bool {
        try await state.read { try $0.nodes() }.contains { $0.name == name }
    }
}

extension TokenRotation {
    /// By the token's ID.
    package static let records: RecordType<String, TokenRotation> = RecordType(
        APITokenRow.rotationKind, coding: .snakeCase, owner: { .apiToken($0) })
}

extension TaskIdentities: TaskAuthenticator {
    package func caller(_ text: String?, now: Timestamp, isOpen: Bool = false) async throws -> Caller {
        let (task, holder) = try await verify(text, now: now, isOpen: isOpen)
        // Without the token's end: what it opened is its own with the next token, too.
        return Caller(
            kind: .task, name: holder.name, token: task.raw, role: holder.role, namespace: holder.app.namespace)
    }
}
