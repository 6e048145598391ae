// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import FeatureAPI
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import OIDCPlan
internal import Store

/// The routes of single sign-on.
package enum OIDCRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        let logins = Logins(backend: backend)
        return settingsRoutes(logins.settings) + loginRoutes(logins) + BrowserRoutes.routes(logins)
    }

    private static func settingsRoutes(_ settings: StoredSettings) -> [Route] {
        [
            Route(OIDCAPI.get, reads: .linearizable) { _ in try .json(try await settings.provider().settings) },
            Route(OIDCAPI.put) { request in
                request.audit(action: "set-oidc")
                request.audit(name: Grant.providerSource)
                let (stored, isNew): (OIDCProvider, Bool) = try await settings.put(try request.json(for: OIDCAPI.put))
                return try .json(stored, isNew ? .created : .ok)
            },
            .delete(OIDCAPI.delete, dryRun: .unsupported) { request in
                request.audit(action: "remove-oidc")
                request.audit(name: Grant.providerSource)
                return try await settings.delete(Grant.providerSource, missing: StoredSettings.noProvider)
            },
            .list(OIDCAPI.listRules, reads: .linearizable) { _ in
                try await settings.backend.list { view in
                    try StoredSettings.rules(view).map { $0.rule }
                }
            },
            Route(OIDCAPI.putRule) { request in
                request.audit(action: "set-trust")
                request.audit(name: Grant.rulePrefix + request.name)
                let wanted: TrustRule = try request.json(for: OIDCAPI.putRule)
                let (stored, isNew): (TrustRule, Bool) = try await settings.put(wanted, name: request.name)
                return try .json(stored, isNew ? .created : .ok)
            },
            .delete(OIDCAPI.deleteRule, dryRun: .unsupported) { request in
                request.audit(action: "remove-trust")
                request.audit(name: Grant.rulePrefix + request.name)
                let missing = Problem(
                    .notFound, "no trust rule \(Validation.shown(request.name))",
                    hint: "run `hivemind auth oidc trust ls` to list the rules")
                return try await settings.delete(Grant.rulePrefix + request.name, missing: missing)
            },
        ]
    }

    private static func loginRoutes(_ logins: Logins) -> [Route] {
        [
            Route(OIDCAPI.status) { _ in
                let version: UInt64? = try await logins.settings.version(of: Grant.providerSource)
                return try .json(OIDCStatus(enabled: version != nil))
            },
            Route(OIDCAPI.startDevice) { request in
                let login: DeviceLogin = try await logins.guarded(request) {
                    try await ProviderFlows(logins).startDevice()
                }
                return try JSONReply.json(login).uncached
            },
            Route(OIDCAPI.pollDevice) { request in
                let poll: DevicePoll = try request.json(for: OIDCAPI.pollDevice)
                let result: LoginResult = try await logins.guarded(request) {
                    try await ProviderFlows(logins).poll(poll)
                }
                return try JSONReply.json(result, result.state == .done ? .created : .accepted).uncached
            },
            Route(OIDCAPI.exchange) { request in
                let wanted: TokenExchange = try request.json(for: OIDCAPI.exchange)
                let session: APITokenView = try await logins.guarded(request) { try await logins.exchange(wanted) }
                return try JSONReply.json(session, .created).uncached
            },
            Route(OIDCAPI.logOut) { request in
                try await logins.close(request.caller)
                return APIReply(.noContent)
            },
        ]
    }
}
