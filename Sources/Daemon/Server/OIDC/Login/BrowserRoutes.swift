// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import DaemonSupport
internal import HTTPAPI
internal import HTTPTypes
internal import Model
internal import OIDCPlan

/// The web UI's side of the authorization code flow.
///
/// The page keeps the flow's secret in its tab's storage. A cookie would also go to the apps on other ports of the node.
enum BrowserRoutes {
    private struct Start: Codable, Sendable {
        /// The page's own origin. Behind a proxy, the node does not know it.
        var origin: String
    }

    private struct Started: Codable, Sendable {
        var url: String
        var flow: Secret
    }

    private struct Finish: Codable, Sendable {
        var origin: String
        var flow: Secret
        var state: String
        var code: Secret
        var namespace: String?
    }

    private static let start = Endpoint<Start, Started>(
        .post, "/oidc/start", access: .public, group: nil, summary: "Start a single sign-on of the web UI")
    private static let callback = Endpoint<NoBody, NoBody>(
        .get, "/oidc/callback", access: .public, group: nil, summary: "Return from the identity provider",
        statuses: [303])
    private static let finish = Endpoint<Finish, NoBody>(
        .post, "/oidc/finish", access: .public, group: nil, summary: "Complete a single sign-on of the web UI",
        statuses: [204])

    static func routes(_ logins: Logins) -> [Route] {
        [
            Route(start) { request in
                let target: String = try redirect(to: try request.json(for: start).origin, request)
                let flow = FlowSecret()
                let url: String = try await logins.guarded(request) {
                    try await ProviderFlows(logins).authorizationURL(flow, redirect: target)
                }
                return try JSONReply.json(Started(url: url, flow: Secret(flow.text))).uncached
            },
            Route(callback) { request in
                let fields: [(String, String)] = ["code", "state", "error"].compactMap { name in
                    request.query[name].map { (name, $0) }
                }
                var reply: APIReply = APIReply(.seeOther).location("/#sso?" + ProviderFlows.form(fields))
                reply.headers[.cacheControl] = "no-store"
                return reply
            },
            Route(finish) { request in try await complete(try request.json(for: finish), request, logins) },
        ]
    }

    private static func complete(_ given: Finish, _ request: APIRequest, _ logins: Logins) async throws -> APIReply {
        let target: String = try redirect(to: given.origin, request)
        let flow = FlowSecret(given.flow.text)
        let session: APITokenView = try await logins.guarded(request) {
            guard flow.state == given.state, !flow.isExpired else {
                throw Problem(
                    .unauthenticated, "this login was not started in this browser tab, or took more than 10 minutes",
                    hint: "log in again")
            }
            return try await ProviderFlows(logins).redeem(
                given.code, flow, redirect: target, namespace: given.namespace)
        }
        let backend: NodeBackend = logins.backend
        let caller: Caller = try await Authentication.caller(Authentication.header + (session.token ?? ""), backend)
        return try await SharedLogins(backend).logIn(caller, for: request)
    }

    /// The provider accepts only the redirect URIs that are registered with it.
    private static func redirect(to origin: String, _ request: APIRequest) throws(Problem) -> String {
        // Another site can make a browser send a form, but cannot add this header.
        guard request.headers[.pageProof] != nil else { throw PageCookie.stranger }
        guard let host: String = SettingsChecks.authority(of: origin), origin.hasSuffix("://" + host) else {
            throw Problem(.badRequest, "`origin` must be a URL without a path, such as https://node.example:4483")
        }
        return origin + callback.description.path
    }
}
