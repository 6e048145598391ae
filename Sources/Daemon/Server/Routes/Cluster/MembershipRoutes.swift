// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import ClusterAdmin
internal import ClusterMembership
package import HTTPAPI
internal import HTTPTypes
internal import Model

/// How nodes come to a cluster and leave it.
package enum MembershipRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        let setup = ClusterSetup(backend)
        let tokens = JoinTokens(backend)
        return [
            Route(ClusterAPI.initialize) { request in
                let wanted = try request.optionalJSON(for: ClusterAPI.initialize) ?? ClusterInitRequest()
                return try .json(try await setup.initializeCluster(wanted))
            },
            Route(ClusterAPI.join, endsByItself: true) { request in
                let wanted = try request.json(for: ClusterAPI.join)
                return try .json(try await setup.joinCluster(wanted))
            },
            Route(ClusterAPI.checkJoin, endsByItself: true) { request in
                let wanted = try request.json(for: ClusterAPI.checkJoin)
                return try .json(try await setup.checkJoin(wanted))
            },
            Route(ClusterAPI.leave) { _ in
                try await setup.leaveCluster()
                return APIReply(.noContent)
            },
            Route(ClusterAPI.address, reads: .local) { _ in
                try .json(try await setup.nodeAddress())
            },
            Route(ClusterAPI.setAddress, endsByItself: true) { request in
                let wanted = try request.json(for: ClusterAPI.setAddress)
                return try .json(try await setup.setNodeAddress(wanted))
            },
            .list(JoinTokenAPI.list, reads: .linearizable) { _ in try await tokens.joinTokens() },
            .perform(JoinTokenAPI.create, status: .created) { request in
                let wanted = try request.optionalJSON(for: JoinTokenAPI.create) ?? JoinTokenRequest()
                return try await tokens.createJoinToken(wanted)
            },
            .delete(JoinTokenAPI.delete) { try await tokens.revokeJoinToken($0.names["id"] ?? "") },
            .perform(JoinTokenAPI.rotateOnly, status: .created) { _ in try await tokens.rotateJoinToken(nil) },
            .perform(JoinTokenAPI.rotate, status: .created) { try await tokens.rotateJoinToken($0.names["id"] ?? "") },
        ] + publicRoutes(backend)
    }

    /// For machines that are not nodes yet.
    private static func publicRoutes(_ backend: NodeBackend) -> [Route] {
        [
            Route(SecurityAPI.authority) { _ in try .json(try await JoinRequests(backend).authorities()) },
            // The node that asks believes the answer because of this node's certificate. The read is linearizable so that a
            // node without a leader does not answer.
            Route(JoinAPI.succession, reads: .linearizable) { request in
                let found = try await JoinRequests(backend).succession(
                    of: request.names["cluster"] ?? "", node: NodeID(request.names["node"] ?? ""),
                    version: request.query["version"])
                return try .json(found)
            },
            Route(JoinAPI.join) { request in
                let application = try request.json(for: JoinAPI.join)
                return try .json(try await JoinRequests(backend).admit(application))
            },
            Route(JoinAPI.renew) { request in
                let proof = try request.json(for: JoinAPI.renew)
                return try .json(try await JoinRequests(backend).renew(proof))
            },
            // Linearizable, so that a token that was just made is known.
            Route(JoinAPI.check, endsByItself: true, reads: .linearizable) { request in
                let question = try request.json(for: JoinAPI.check)
                return try .json(try await JoinRequests(backend).preflight(question, from: request.remoteAddress))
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
        summary: "Get the data that a node needs to move to a recovered cluster", query: ["version"])
}
