// SPDX-License-Identifier: Apache-2.0
package import HTTPAPI
package import Model
internal import Secrets
package import Store

extension NodeBackend: APINode {
    package func hasNode(named name: String) async throws -> Bool {
        try await nodes().items.contains { $0.name == name }
    }

    package func record(_ act: Act) { acts.record(act) }

    package func recordDurably(_ act: Act) async { await acts.recordDurably(act) }
}

extension TaskIdentities: TaskAuthenticator {
    package func caller(_ text: String?, now: Timestamp, isOpen: Bool = false) async throws -> Caller {
        let (task, holder) = try await verify(text, now: now, isOpen: isOpen)
        // Without the token's end: what it opened is its own with the next token, too.
        return Caller(
            kind: .task, name: holder.name, token: task.raw, role: holder.role, namespace: holder.app.namespace)
    }
}
