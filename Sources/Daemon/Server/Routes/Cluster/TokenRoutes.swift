// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import ClusterAdmin
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Store

/// Tokens of people and programs, and what whoever asks may do.
package enum TokenRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        let tokens = APITokens(backend)
        return [
            .list(TokenAPI.list, reads: .linearizable) { _ in try await tokens.apiTokens() },
            Route(TokenAPI.create) { request in
                let wanted = try request.optionalJSON(for: TokenAPI.create) ?? APITokenRequest()
                request.audit(name: wanted.name ?? "")
                let token = try await tokens.createAPIToken(wanted)
                return try JSONReply.json(token, .created, index: backend.appliedIndex).uncached
            },
            .delete(TokenAPI.delete) { try await tokens.revokeAPIToken($0.names["id"] ?? "") },
            Route(TokenAPI.rotate) { request in
                let wanted: TokenRotateRequest = try request.optionalJSON(for: TokenAPI.rotate) ?? TokenRotateRequest()
                let token: APITokenView = try await tokens.rotateAPIToken(request.names["id"] ?? "", wanted)
                return try JSONReply.json(token).uncached
            },
            Route(TokenAPI.renew) { request in
                // A login to the web UI must not be able to obtain the token that opened it.
                guard request.headers[.authorization] != nil else {
                    throw Problem(
                        .badRequest, "the request has no API token to renew",
                        hint: "send the token in `Authorization`, or run: hivemind auth token rotate ID")
                }
                return try .json(try await tokens.renewAPIToken(of: request.caller, request.json(for: TokenAPI.renew)))
            },
            Route(TokenAPI.whoAmI) { request in
                let caller = request.caller
                var view = IdentityView(
                    kind: caller.kind.rawValue, name: caller.name, token: caller.token, role: caller.role.rawValue,
                    namespace: caller.namespace, expiresAt: caller.expiresAt,
                    node: backend.identity.name)
                if !caller.without.isEmpty { view.without = caller.without }
                view.session = caller.session?.source
                if try request.flag("endpoints") {
                    view.endpoints = Authorization.endpoints(of: request.api.routes, openTo: caller)
                }
                return try .json(view)
            },
            Route(TokenAPI.canI) { request in
                let verb = try Authorization.verb(request.query["verb"] ?? "")
                let kind = try Authorization.kind(request.query["kind"] ?? "")
                do {
                    try Authorization.judge(request.caller, verb, kind, namespace: try request.namespaceFilter())
                } catch let problem as Problem where problem.code == .forbidden {
                    return try .json(PermissionView(allowed: false, reason: problem.detail, hint: problem.hint))
                }
                return try .json(PermissionView(allowed: true))
            },
        ]
    }
}
