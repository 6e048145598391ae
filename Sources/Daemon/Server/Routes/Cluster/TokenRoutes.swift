// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Store

/// Tokens of people and programs, and what whoever asks may do.
package enum TokenRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            Route(TokenAPI.list, reads: .linearizable) { _ in
                let list = try await backend.apiTokens()
                return try .json(list, index: list.index)
            },
            Route(TokenAPI.create) { request in
                let wanted = request.body.readableBytes > 0 ? try request.json(for: TokenAPI.create) : APITokenRequest()
                request.audit(name: wanted.name ?? "")
                let token = try await backend.createAPIToken(wanted)
                return try JSONReply.json(token, .created, index: await backend.appliedIndex()).uncached
            },
            Route(TokenAPI.delete, dryRun: .supported) { request in
                APIReply(.noContent, index: try await backend.revokeAPIToken(request.names["id"] ?? ""))
            },
            Route(TokenAPI.rotate) { request in
                let wanted: TokenRotateRequest =
                    request.body.readableBytes > 0 ? try request.json(for: TokenAPI.rotate) : TokenRotateRequest()
                let token: APITokenView = try await backend.rotateAPIToken(request.names["id"] ?? "", wanted)
                return try JSONReply.json(token).uncached
            },
            Route(TokenAPI.renew) { request in
                // A login to the web UI must not be able to obtain the token that opened it.
                guard request.headers[.authorization] != nil else {
                    throw Problem(
                        .badRequest, "the request has no API token to renew",
                        hint: "send the token in `Authorization`, or run: hivemind auth token rotate ID")
                }
                return try .json(try await backend.renewAPIToken(of: request.caller, request.json(for: TokenAPI.renew)))
            },
            Route(TokenAPI.whoAmI) { request in
                let caller = request.caller
                var view = IdentityView(
                    kind: caller.kind.rawValue, name: caller.name, token: caller.token, role: caller.role.rawValue,
                    namespace: caller.namespace, expiresAt: caller.expiresAt,
                    node: try await backend.status(visibleIn: request.caller.namespace).node)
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
