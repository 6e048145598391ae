// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// The endpoints of single sign-on with OpenID Connect.
package enum OIDCAPI {
    package static let get = Endpoint<NoBody, OIDCProvider>(
        .get, "/v1/oidc/provider", access: .read(.token), group: .access, summary: "Show the identity provider")
    package static let put = Endpoint<OIDCProvider, OIDCProvider>(
        .put, "/v1/oidc/provider", access: .write(.token), group: .access, summary: "Set the identity provider",
        statuses: [200, 201])
    package static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/oidc/provider", access: .write(.token), group: .access,
        summary: "Remove the identity provider and end its sessions", statuses: [204])

    package static let listRules = Endpoint<NoBody, ItemList<TrustRule>>(
        .get, "/v1/oidc/trust-rules", access: .read(.token), group: .access, summary: "List trust rules for CI systems")
    package static let putRule = Endpoint<TrustRule, TrustRule>(
        .put, "/v1/oidc/trust-rules/{name}", access: .write(.token), group: .access,
        summary: "Create or replace a trust rule", statuses: [200, 201])
    package static let deleteRule = Endpoint<NoBody, NoBody>(
        .delete, "/v1/oidc/trust-rules/{name}", access: .write(.token), group: .access,
        summary: "Delete a trust rule and end its sessions", statuses: [204])

    package static let status = Endpoint<NoBody, OIDCStatus>(
        .get, "/v1/oidc", access: .public, group: .access, summary: "Show whether single sign-on is set up")
    package static let startDevice = Endpoint<NoBody, DeviceLogin>(
        .post, "/v1/oidc/device", access: .public, group: .access, summary: "Start a login with the device flow")
    /// Poll until it returns 201, less often after the state `slow_down`.
    package static let pollDevice = Endpoint<DevicePoll, LoginResult>(
        .post, "/v1/oidc/device/token", access: .public, group: .access,
        summary: "Get the session of a device flow, once the user has approved it", statuses: [201, 202])
    /// A rejected token gets 401, and a valid one without a role 403.
    package static let exchange = Endpoint<TokenExchange, APITokenView>(
        .post, "/v1/oidc/exchange", access: .public, group: .access,
        summary: "Exchange a CI system's OIDC token for a short-lived API token", statuses: [201])
    // Every role may end its own session.
    package static let logOut = Endpoint<NoBody, NoBody>(
        .delete, "/v1/oidc/session", access: .read(.identity), group: .access, summary: "End the caller's session",
        statuses: [204])
}

/// `GET /v1/oidc`.
package struct OIDCStatus: Hashable, Codable, Sendable {
    /// Whether people can log in through an identity provider.
    package var enabled: Bool

    package init(enabled: Bool) { self.enabled = enabled }
}

/// The reply of `POST /v1/oidc/device`, with the field names of RFC 8628.
package struct DeviceLogin: Hashable, Codable, Sendable {
    package var deviceCode: Secret
    package var userCode: String
    package var verificationUri: String
    package var verificationUriComplete: String?
    /// Seconds.
    package var expiresIn: Int = 600
    /// Seconds between two polls.
    package var interval: Int = 5

    package init(deviceCode: Secret, userCode: String, verificationUri: String) {
        self.deviceCode = deviceCode
        self.userCode = userCode
        self.verificationUri = verificationUri
    }
}

/// `POST /v1/oidc/device/token`.
package struct DevicePoll: Hashable, Codable, Sendable {
    package var deviceCode: Secret
    /// Chooses among the user's group mappings. Nil takes the highest role.
    package var namespace: String?

    package init(deviceCode: Secret, namespace: String?) {
        self.deviceCode = deviceCode
        self.namespace = namespace
    }
}

package struct LoginResult: Hashable, Codable, Sendable {
    package enum State: String, Hashable, Codable, Sendable, CaseIterable {
        case pending, done
        case slowDown = "slow_down"
    }

    package var state: State
    /// The session's token, once the state is `done`.
    package var session: APITokenView?

    package init(_ state: State, session: APITokenView? = nil) {
        self.state = state
        self.session = session
    }
}

/// `POST /v1/oidc/exchange`.
package struct TokenExchange: Hashable, Codable, Sendable {
    /// The CI system's OIDC token.
    package var token: Secret
    /// Both choose among the rules that match. Without them, the rule with the highest role applies.
    package var rule: String?
    package var namespace: String?

    package init(token: Secret, rule: String?, namespace: String?) {
        self.token = token
        self.rule = rule
        self.namespace = namespace
    }
}
