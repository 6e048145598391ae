// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Store

/// The members, who leads, and snapshots of the whole state.
package enum ClusterRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            Route(ClusterAPI.get, reads: .local) { _ in
                let index = await backend.appliedIndex()
                return try .json(try await backend.cluster(), index: index)
            },
            Route(ClusterAPI.patch) { request in
                let view = try await backend.patchCluster(try request.json(for: ClusterAPI.patch))
                return try .json(view, index: await backend.appliedIndex())
            },
            Route(ClusterAPI.transferLeader) { request in
                // A body is not needed: without one the leader chooses.
                let target = request.body.readableBytes > 0 ? try request.json(for: ClusterAPI.transferLeader).to : nil
                if target?.isEmpty == true {
                    throw Problem(.badRequest, "`to` is empty", hint: "specify a member, or omit `to`")
                }
                let view = try await backend.transferLeader(to: target)
                return try .json(view, index: await backend.appliedIndex())
            },
            Route(SnapshotAPI.list) { _ in
                let list = try await backend.snapshots()
                return try .json(list, index: list.index)
            },
            Route(SnapshotAPI.create, isImageWork: true) { _ in
                let snapshot = try await backend.takeSnapshot()
                return try .json(snapshot, .created, index: await backend.appliedIndex())
            },
            Route(SnapshotAPI.backup, isImageWork: true) { request in
                let index = try await backend.readBarrier(request.consistency ?? .linearizable)
                var reply = APIReply(.ok, index: index)
                let act: Act = Act(by: request.caller, what: "backup", kind: .cluster, namespace: "", name: "")
                reply.body = .stream(AuditedBackup(stream: try await backend.backup(), act: act, backend: backend))
                return reply
            },
        ]
    }
}
