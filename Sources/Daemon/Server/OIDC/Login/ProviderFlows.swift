// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import HTTPClient
internal import Model
internal import OIDCPlan
internal import Store

/// The random secret of one login. The client holds it, so the nodes store nothing until the login has succeeded.
struct FlowSecret: Sendable {
    private static let lifeMilliseconds: Int64 = 600_000

    let text: String

    init() { text = "\(Clock.now().milliseconds)-" + Hexadecimal.text((0..<32).map { _ in UInt8.random(in: 0...255) }) }
    init(_ text: some StringProtocol) { self.text = String(text) }

    var state: String { Digests.base64URL("state \(text)") }
    var nonce: String { Digests.base64URL("nonce \(text)") }
    /// PKCE, RFC 7636.
    var verifier: String { Digests.base64URL("verifier \(text)") }
    var challenge: [(String, String)] {
        [("code_challenge", Digests.base64URL(verifier)), ("code_challenge_method", "S256")]
    }

    var isExpired: Bool {
        Int64(text.prefix { $0 != "-" }).map { $0 < Clock.now().milliseconds - Self.lifeMilliseconds } ?? true
    }
}

/// The logins of people: the authorization code flow for browsers, and the device flow (RFC 8628) for the CLI.
/// The node is the OAuth client of both, so the client secret never leaves the cluster.
struct ProviderFlows: Sendable {
    private let logins: Logins
    private let provider: OIDCProvider
    private let record: StoredProvider
    private let issuer: Issuer
    private let discovery: JSONValue

    init(_ logins: Logins) async throws {
        let stored: (settings: OIDCProvider, record: StoredProvider) = try await logins.settings.provider()
        self.logins = logins
        provider = stored.settings
        record = stored.record
        issuer = Issuer(stored.settings)
        discovery = try await logins.settings.issuers.metadata(of: Issuer(stored.settings)).discovery
    }

    private enum Flow { case browser, device }

    private func clientId(_ flow: Flow) -> String {
        flow == .device ? provider.deviceClientId ?? provider.clientId : provider.clientId
    }

    private var scope: (String, String) { ("scope", (provider.scopes ?? []).joined(separator: " ")) }

    // MARK: - Browsers

    func authorizationURL(_ flow: FlowSecret, redirect: String) throws -> String {
        let endpoint: String = try issuer.required("authorization_endpoint", in: discovery)
        let fields: [(String, String)] = [
            ("response_type", "code"), ("client_id", provider.clientId), ("redirect_uri", redirect), scope,
            ("state", flow.state), ("nonce", flow.nonce),
        ]
        return endpoint + (endpoint.contains("?") ? "&" : "?") + Self.form(fields + flow.challenge)
    }

    func redeem(_ code: Secret, _ flow: FlowSecret, redirect: String, namespace: String?) async throws -> APITokenView {
        let fields: [(String, String)] = [
            ("grant_type", "authorization_code"), ("code", code.text), ("redirect_uri", redirect),
            ("code_verifier", flow.verifier),
        ]
        let reply: JSONValue = try await post(fields, to: "token_endpoint", in: .browser)
        return try await logIn(reply, in: .browser, nonce: flow.nonce, namespace: namespace)
    }

    // MARK: - The CLI

    func startDevice() async throws -> DeviceLogin {
        // Keycloak demands PKCE here too if the client requires it. Other providers ignore it.
        let flow = FlowSecret()
        let reply: JSONValue = try await post(
            [scope] + flow.challenge, to: "device_authorization_endpoint", in: .device)
        try check(reply)
        func link(_ name: String) -> String? {
            reply[name]?.text.flatMap {
                SettingsChecks.authority(of: String($0.prefix { $0 != "#" })) == nil ? nil : $0
            }
        }
        // Google calls it `verification_url`.
        guard let code: String = reply["device_code"]?.text, let userCode: String = reply["user_code"]?.text,
            let page: String = link("verification_uri") ?? link("verification_url")
        else { throw issuer.fault("returned an invalid reply to the device authorization request") }
        var login = DeviceLogin(
            deviceCode: Secret("\(flow.text).\(code)"), userCode: Claims.line(userCode), verificationUri: page)
        login.verificationUriComplete = link("verification_uri_complete")
        if let seconds: Int64 = reply["expires_in"]?.integer { login.expiresIn = Int(min(max(seconds, 1), 1_800)) }
        if let seconds: Int64 = reply["interval"]?.integer { login.interval = Int(min(max(seconds, 1), 60)) }
        return login
    }

    func poll(_ request: DevicePoll) async throws -> LoginResult {
        let parts: [Substring] = request.deviceCode.text.split(separator: ".", maxSplits: 1)
        guard parts.count == 2 else {
            throw Problem(
                .badRequest, "invalid `device_code`", hint: "send the code that POST /v1/oidc/device returned")
        }
        let fields: [(String, String)] = [
            ("grant_type", "urn:ietf:params:oauth:grant-type:device_code"), ("device_code", String(parts[1])),
            ("code_verifier", FlowSecret(parts[0]).verifier),
        ]
        let reply: JSONValue = try await post(fields, to: "token_endpoint", in: .device)
        switch reply["error"]?.text {
        case "authorization_pending": return LoginResult(.pending)
        case "slow_down": return LoginResult(.slowDown)
        default:
            return LoginResult(
                .done, session: try await logIn(reply, in: .device, nonce: nil, namespace: request.namespace))
        }
    }

    // MARK: - Both

    private func logIn(_ reply: JSONValue, in flow: Flow, nonce: String?, namespace: String?) async throws
        -> APITokenView
    {
        try check(reply)
        guard let text: String = reply["id_token"]?.text else {
            throw Problem(
                .unauthenticated, "the identity provider returned no ID token",
                hint: "ask an admin to allow the scope `openid` for this client and user")
        }
        let token = try SignedToken(Secret(text))
        var claims: Claims = try await logins.settings.issuers.verify(token, from: issuer)
        let validUntil: Timestamp = try claims.validUntil(issuer: provider.issuer, now: Clock.now())
        try claims.check(client: clientId(flow), nonce: nonce)
        let needed: [String] = [provider.groupsClaim, provider.usernameClaim].compactMap { $0 }
        let accessToken: String? = reply["access_token"]?.text
        if needed.contains(where: { claims.values($0).isEmpty }) {
            claims = try await addingUserInfo(to: claims, accessToken: accessToken)
            claims = await addingGroups(to: claims, fromAccessToken: accessToken, client: clientId(flow))
        } else if provider.usernameClaim == nil, Grant.nameClaims.flatMap(claims.trustedValues).isEmpty {
            // Only the name is missing, and `sub` can replace it.
            claims = (try? await addingUserInfo(to: claims, accessToken: accessToken)) ?? claims
        }
        let grant = try Grant(claims, from: provider, namespace: namespace)
        let owner: String = "user:" + Digests.hexadecimal("\(claims.issuer) \(claims.subject)").prefix(16)
        let session = TokenSession(source: Grant.providerSource, version: record.version, owner: owner)
        var digests: [String] = [token.digest]
        if let nonce { digests.append(Digests.hexadecimal("nonce \(nonce)")) }
        return try await logins.open(
            Logins.Proof(grant: grant, session: session, digests: digests, validUntil: validUntil))
    }

    /// Some providers return groups and names only from their UserInfo endpoint.
    private func addingUserInfo(to claims: Claims, accessToken: String?) async throws -> Claims {
        guard let accessToken, accessToken.utf8.allSatisfy({ $0 > 32 && $0 < 127 }),
            let url: String = try issuer.endpoint("userinfo_endpoint", in: discovery)
        else { return claims }
        var request = HTTPRequest(url: url)
        request.headers["Authorization"] = "Bearer \(accessToken)"
        let reply: (status: Int, json: JSONValue) = try await logins.settings.issuers.send(request, to: issuer)
        guard reply.status < 500, reply.status != 429 else {
            throw issuer.fault("returned an invalid reply from its `userinfo_endpoint` (HTTP status \(reply.status))")
        }
        guard reply.status == 200, reply.json["sub"]?.text == claims.subject, case .object(let more) = reply.json,
            case .object(let signed) = claims.json
        else { return claims }
        return Claims(.object(signed.merging(more) { first, _ in first }))
    }

    /// By default, Keycloak puts a user's roles only into the access token. It must be for the same user and client.
    private func addingGroups(to claims: Claims, fromAccessToken text: String?, client: String) async -> Claims {
        // Most providers' access tokens are opaque, which is no fault.
        guard let name: String = provider.groupsClaim, name != "email", claims.values(name).isEmpty, let text,
            let token: SignedToken = try? SignedToken(Secret(text)),
            let access: Claims = try? await logins.settings.issuers.verify(token, from: issuer),
            (try? access.validUntil(issuer: provider.issuer, now: Clock.now())) != nil,
            access.subject == claims.subject, access.values("azp") == [client],
            case .object(var members) = claims.json
        else { return claims }
        members[name] = .array(access.values(name).map { JSONValue.text($0) })
        return Claims(.object(members))
    }

    /// Sends a form as the OAuth client.
    /// - Returns: the reply, which may be an OAuth error.
    private func post(_ given: [(String, String)], to endpoint: String, in flow: Flow) async throws -> JSONValue {
        let secrets: ClientSecrets = try await logins.settings.clientSecrets(record)
        let named: [(String, String)] = given + [("client_id", clientId(flow))]
        guard let secret: Secret = flow == .device && provider.deviceClientId != nil ? secrets.device : secrets.browser
        else { return try await send(named, to: endpoint, secret: nil) }
        // A request names the client either in the header or in the form. Okta rejects one that does both.
        let methods: [String] = Claims(discovery).values("token_endpoint_auth_methods_supported")
        let acceptsForm: Bool = methods.contains("client_secret_post")
        if !acceptsForm || methods.contains("client_secret_basic") {
            let pair: String = "\(percentEncoded(clientId(flow))):\(percentEncoded(secret.text))"
            let reply: JSONValue = try await send(given, to: endpoint, secret: secret, basic: pair)
            // A provider can offer both methods, and accept only the form from this client or at this endpoint.
            let isRejected: Bool = ["invalid_request", "invalid_client"].contains(reply["error"]?.text ?? "")
            guard acceptsForm, isRejected else { return reply }
        }
        return try await send(named + [("client_secret", secret.text)], to: endpoint, secret: secret)
    }

    private func send(_ fields: [(String, String)], to endpoint: String, secret: Secret?, basic: String? = nil)
        async throws -> JSONValue
    {
        var request = HTTPRequest(method: "POST", url: try issuer.required(endpoint, in: discovery))
        if let basic { request.headers["Authorization"] = "Basic " + Data(basic.utf8).base64EncodedString() }
        request.headers["Content-Type"] = "application/x-www-form-urlencoded"
        request.body = .bytes(Array(Self.form(fields).utf8))
        let reply: (status: Int, json: JSONValue) = try await logins.settings.issuers.send(request, to: issuer)
        if reply.status == 200, case .object = reply.json { return reply.json }
        guard (400..<500).contains(reply.status), reply.status != 404, reply.status != 429 else {
            throw issuer.fault("returned an invalid reply from its `\(endpoint)` (HTTP status \(reply.status))")
        }
        // Anybody can cause this error, so the provider's description, which may repeat the secret, is left out.
        let code: String = reply.json["error"]?.text ?? "HTTP status \(reply.status)"
        return .object(["error": .text(Secret.hide(secret.map { [$0] } ?? [], in: code))])
    }

    /// Throws if the reply is an OAuth error.
    private func check(_ reply: JSONValue) throws(Problem) {
        guard let code: String = reply["error"]?.text else { return }
        let hint: String =
            ["access_denied", "expired_token", "invalid_grant"].contains(code)
            ? "log in again, and approve the request before its code expires"
            : "ask an admin to check the client's ID, secret, scopes and allowed flows at the provider; "
                + "the CLI's login may need a client of its own (--device-client-id)"
        throw Problem(.unauthenticated, "the identity provider rejected the login: \(Claims.shown(code))", hint: hint)
    }

    static func form(_ fields: [(String, String)]) -> String {
        fields.map { "\($0.0)=\(percentEncoded($0.1))" }.joined(separator: "&")
    }
}
