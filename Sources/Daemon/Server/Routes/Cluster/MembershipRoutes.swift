// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import ClusterMembership
package import HTTPAPI
internal import HTTPTypes
internal import Model

/// How nodes come to a cluster and leave it.
package enum MembershipRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            Route(ClusterAPI.initialize) { request in
                let wanted =
                    request.body.readableBytes > 0 ? try request.json(for: ClusterAPI.initialize) : ClusterInitRequest()
                return try .json(try await backend.initializeCluster(wanted), index: nil)
            },
            Route(ClusterAPI.join) { request in
                let wanted = try request.json(for: ClusterAPI.join)
                return try .json(try await backend.joinCluster(wanted), index: nil)
            },
            Route(ClusterAPI.checkJoin, endsByItself: true) { request in
                let wanted = try request.json(for: ClusterAPI.checkJoin)
                return try .json(try await backend.checkJoin(wanted), index: nil)
            },
            Route(ClusterAPI.leave) { _ in
                try await backend.leaveCluster()
                return APIReply(.noContent)
            },
            Route(ClusterAPI.address, reads: .local) { _ in
                try .json(try await backend.nodeAddress(), index: nil)
            },
            Route(ClusterAPI.setAddress, endsByItself: true) { request in
                let wanted = try request.json(for: ClusterAPI.setAddress)
                return try .json(try await backend.setNodeAddress(wanted), index: nil)
            },
            Route(JoinTokenAPI.list, reads: .linearizable) { _ in
                let list = try await backend.joinTokens()
                return try .json(list, index: list.index)
            },
            Route(JoinTokenAPI.create) { request in
                let wanted =
                    request.body.readableBytes > 0 ? try request.json(for: JoinTokenAPI.create) : JoinTokenRequest()
                let token = try await backend.createJoinToken(wanted)
                return try .json(token, .created, index: await backend.appliedIndex())
            },
            Route(JoinTokenAPI.delete, dryRun: .supported) { request in
                APIReply(.noContent, index: try await backend.revokeJoinToken(request.names["id"] ?? ""))
            },
            Route(JoinTokenAPI.rotateOnly) { _ in
                let token = try await backend.rotateJoinToken(nil)
                return try .json(token, .created, index: await backend.appliedIndex())
            },
            Route(JoinTokenAPI.rotate) { request in
                let token = try await backend.rotateJoinToken(request.names["id"] ?? "")
                return try .json(token, .created, index: await backend.appliedIndex())
            },
        ] + publicRoutes(backend)
    }

    /// For machines that are not nodes yet.
    private static func publicRoutes(_ backend: NodeBackend) -> [Route] {
        [
            Route(SecurityAPI.authority) { _ in try .json(try await backend.authorities(), index: nil) },
            // The node that asks believes the answer because of this node's certificate. The read is linearizable so that a
            // node without a leader does not answer.
            Route(JoinAPI.succession, reads: .linearizable) { request in
                let found = try await backend.succession(
                    of: request.names["cluster"] ?? "", node: NodeID(request.names["node"] ?? ""))
                return try .json(found, index: nil)
            },
            Route(JoinAPI.join) { request in
                let application = try request.json(for: JoinAPI.join)
                return try .json(try await backend.admit(application), index: nil)
            },
            Route(JoinAPI.renew) { request in
                let proof = try request.json(for: JoinAPI.renew)
                return try .json(try await backend.renew(proof), index: nil)
            },
            // Linearizable, so that a token that was just made is known.
            Route(JoinAPI.check, endsByItself: true, reads: .linearizable) { request in
                let question = try request.json(for: JoinAPI.check)
                return try .json(try await backend.preflight(question), index: nil)
            },
        ]
    }
}

/// These endpoints are not in the catalogue of `Model`, because only the daemon knows their types.
enum JoinAPI {
    static let join = Endpoint<JoinApplication, JoinWelcome>(
        .post, "/v1/join", access: .public, group: .nodes, summary: "Request to join the cluster")
    static let check = Endpoint<PreflightQuestion, PreflightAnswer>(
        .post, "/v1/join/check", access: .public, group: .nodes,
        summary: "Run the preflight checks for joining the cluster")
    static let renew = Endpoint<IdentityProof, JoinWelcome>(
        .post, "/v1/renew", access: .public, group: .nodes, summary: "Renew an expired node certificate")
    static let succession = Endpoint<NoBody, SuccessionView>(
        .get, "/v1/succession/{cluster}/{node}", access: .public, group: .nodes,
        summary: "Get the data that a node needs to move to a recovered cluster")
}
