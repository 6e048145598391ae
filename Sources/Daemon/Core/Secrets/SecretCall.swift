// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Model
package import Raft
package import Replication
package import Store

/// Asks a node that holds the cluster's key for a secret of a task, or for the backups of a volume, of the node that asks.
package struct SecretCall: Codable, Sendable {
    package var secret: ObjectKey
    package var version: UInt64
    /// Asks only whether it says this, for a write: the answer is the same again, or empty.
    var candidate: SecretBytes?

    package init(secret: ObjectKey, version: UInt64, candidate: SecretBytes? = nil) {
        self.secret = secret
        self.version = version
        self.candidate = candidate
    }
}

package struct SecretResponder: Sendable {
    package let state: StateMachine
    package let files: ClusterFiles

    package init(state: StateMachine, files: ClusterFiles) {
        self.state = state
        self.files = files
    }

    /// - Throws: `forbidden` for a caller that has no task with it; `conflict` where this node cannot do it.
    package func answer(_ call: SecretCall, for member: MemberID) async throws -> SealCall.Answer {
        let row = try await state.read { view -> SecretVersionRow? in
            guard let node = try view.currentNode(member)
            else { return nil }
            if call.candidate != nil { return try view.secret(call.secret, version: call.version) }
            let isNeeded = try view.livingTasks(node: node.id).contains { task in
                task.app.namespace == call.secret.namespace
                    && task.spec[.secret].contains { $0.name == call.secret.name && $0.version == call.version }
            }
            // Every node may be the one that a browser asks.
            let isOfRoute =
                try !isNeeded
                && view.webRoutes().contains { route in
                    route.keptAccess?.users == call.secret
                        || route.namespace == call.secret.namespace && route.spec.secretNames.contains(call.secret.name)
                }
            let isOfBackup = try view.isBackupCredential(call.secret, on: node.id)
            return isNeeded || isOfRoute || isOfBackup ? try view.secret(call.secret, version: call.version) : nil
        }
        guard let row else {
            throw Problem(
                .forbidden,
                "according to this node's state, Raft member \(member) has no task, route or backup that uses secret "
                    + "`\(call.secret)`")
        }
        let value = try open(row)
        return SealCall.Answer(secret: call.candidate == nil || call.candidate == value ? value : SecretBytes([]))
    }

    /// - Throws: `Problem` without a key, `DaemonError` with another than it was sealed with.
    package func open(_ row: SecretVersionRow) throws -> SecretBytes {
        guard let key = files.clusterKey() else {
            throw Problem(.conflict, "this node does not have the cluster key")
        }
        guard let bytes = SecretBytes(base64: Secret(try key.open(row.sealedData))) else {
            throw Problem(
                .internal, "secret `\(row.key)` is corrupt", advice: "set it again: \(FixAction(.secretSet, row.key))")
        }
        return bytes
    }
}
