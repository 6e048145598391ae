// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import ClusterAdmin
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Store

/// The members, who leads, and snapshots of the whole state.
package enum ClusterRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        let cluster = ClusterInfo(backend)
        let snapshots = ClusterSnapshots(backend)
        return [
            .get(ClusterAPI.get, reads: .local) { _ in try await cluster.cluster() },
            .perform(ClusterAPI.patch) { try await cluster.patchCluster($0.json(for: ClusterAPI.patch)) },
            .perform(ClusterAPI.transferLeader) { request in
                // A body is not needed: without one the leader chooses.
                let target = try request.optionalJSON(for: ClusterAPI.transferLeader)?.to
                if target?.isEmpty == true {
                    throw Problem(.badRequest, "`to` is empty", hint: "specify a member, or omit `to`")
                }
                return try await cluster.transferLeader(to: target)
            },
            .list(SnapshotAPI.list, reads: nil) { _ in try await snapshots.snapshots() },
            .perform(SnapshotAPI.create, status: .created, isImageWork: true) { _ in
                try await snapshots.takeSnapshot()
            },
            Route(SnapshotAPI.backup, isImageWork: true) { request in
                let index = try await backend.readBarrier(request.consistency ?? .linearizable)
                var reply = APIReply(.ok, index: index)
                let act: Act = Act(by: request.caller, what: "backup", kind: .cluster, namespace: "", name: "")
                reply.body = .stream(AuditedBackup(stream: try await snapshots.backup(), act: act, backend: backend))
                return reply
            },
        ]
    }
}
