// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import HTTPClient
internal import Model
internal import Synchronization

/// The head of an answer, whose body is there or still to come.
protocol RegistryAnswer: Sendable {
    var status: Int { get }
    var headers: HTTPHeaders { get }
}

extension HTTPResponse: RegistryAnswer {}
extension HTTPStream: RegistryAnswer {}

/// What registries want to see before they answer: nothing, a user and a password, or a token that is had for them.
///
/// Logins are shown where a registry asks for one, and nowhere else. What was given for one is good as long as the login is.
final class RegistryGate: Sendable {
    /// Good for one repository of one source.
    private struct Grant {
        /// The value of `Authorization`.
        var authorization: Secret
        var login: RegistryLogin?
        var expires: ContinuousClock.Instant
    }

    private static let grantsMax = 1000
    private static let basicLife = Duration.seconds(300)

    private let sources: RegistrySources
    private let grants = Mutex<[String: Grant]>([:])

    init(sources: RegistrySources) {
        self.sources = sources
    }

    func useLogins(_ logins: @escaping LoginSource) { sources.useLogins(logins) }

    /// Asks as often as it takes: as the cluster's login, as what that is by now, and as anybody, so that a login which is
    /// good no more keeps nobody from what is public.
    /// - Returns: the answer that counts, and as whom it was had.
    func enter<Answer: RegistryAnswer>(
        _ source: RegistrySettings.Source, _ way: RegistrySources.Way, _ repository: String,
        actions: String = "pull",
        _ ask: (_ authorization: Secret?) async throws(ImageError) -> Answer
    ) async throws(ImageError) -> (answer: Answer, visitor: RegistryVisitor) {
        var visitor = RegistryVisitor()
        let isPush = actions != "pull"
        var login = await self.login(for: source, refused: nil, isPush: isPush, &visitor)
        // As the cluster knows it, refused or not: with another one there is something to try again.
        var current = login
        let key = ScopedName(owner: source.owner, name: "\(source.host)/\(repository)").description
        var known = grants.withLock { $0[key] }
        if let grant = known, grant.expires <= .now || grant.login != login { known = nil }
        var answer = try await ask(known?.authorization)
        if known != nil, answer.status == 400 || answer.status == 403 {
            // To a token that has ended some registries say so and not 401: then what they say without one counts.
            grants.withLock { $0[key] = nil }
            known = nil
            answer = try await ask(nil)
        }
        guard answer.status == 401, let challenge = Self.challenge(in: answer.headers) else {
            visitor.user = known == nil ? nil : login?.username
            return (answer, visitor)
        }
        for _ in 0..<3 {
            if let grant = try await grant(
                challenge, login, way, scope: "repository:\(repository):\(actions)", of: source, &visitor)
            {
                let next = try await ask(grant.authorization)
                let isRefused = next.status == 401 || next.status == 403
                if !isRefused {
                    keep(grant, key, while: current)
                    visitor.user = login?.username
                    return (next, visitor)
                }
                answer = next
            }
            guard let used = login else { break }
            visitor.refusedUser = used.username
            current = await self.login(for: source, refused: used, isPush: isPush, &visitor)
            login = current == used ? nil : current
        }
        return (answer, visitor)
    }

    /// Shows a login and keeps nothing of it.
    /// - Returns: whether it is taken; nil when nobody has to show one.
    func takes(
        _ login: RegistryLogin, _ source: RegistrySettings.Source, _ way: RegistrySources.Way,
        _ ask: (_ authorization: Secret?) async throws(ImageError) -> HTTPResponse
    ) async throws(ImageError) -> (isTaken: Bool?, answer: HTTPResponse) {
        let open = try await ask(nil)
        guard open.status == 401, let challenge = Self.challenge(in: open.headers) else { return (nil, open) }
        var visitor = RegistryVisitor()
        guard let grant = try await grant(challenge, login, way, scope: nil, of: source, &visitor) else {
            return (false, open)
        }
        let answer = try await ask(grant.authorization)
        return (answer.status != 401 && answer.status != 403, answer)
    }

    private func keep(_ grant: Grant, _ key: String, while login: RegistryLogin?) {
        var grant = grant
        grant.login = login
        let kept = grant
        grants.withLock { grants in
            if grants.count >= Self.grantsMax { grants = [:] }
            grants[key] = kept
        }
    }

    private func login(
        for source: RegistrySettings.Source, refused: RegistryLogin?, isPush: Bool, _ visitor: inout RegistryVisitor
    ) async -> RegistryLogin? {
        visitor.missing = nil
        let registry = ScopedName(owner: source.owner, name: RegistryName.canonical(source.host))
        do {
            return try await RegistryLogin.$isForPush.withValue(isPush) {
                try await sources.loginSource(registry.description, refused)
            }
        } catch {
            // What is public can be had without it; else this is why not.
            visitor.missing = reason(for: error).message
            return nil
        }
    }

    // MARK: Challenges

    /// A token where one can be had, since that one is good for less.
    private static func challenge(in headers: HTTPHeaders) -> AuthChallenge? {
        let all = headers.all("WWW-Authenticate").flatMap(AuthChallenge.parse)
        return all.first { $0.scheme == "bearer" && $0.parameters["realm"] != nil }
            ?? all.first { $0.scheme == "basic" }
    }

    /// - Parameter scope: what to ask a token for where the registry does not say it; nil: for nothing.
    /// - Returns: nil when there is nothing to show, or it was not taken.
    private func grant(
        _ challenge: AuthChallenge, _ login: RegistryLogin?, _ way: RegistrySources.Way, scope: String?,
        of source: RegistrySettings.Source, _ visitor: inout RegistryVisitor
    ) async throws(ImageError) -> Grant? {
        let host = source.host
        guard let realm = challenge.parameters["realm"], challenge.scheme == "bearer" else {
            guard let login, !login.isIdentityToken else { return nil }
            return Grant(authorization: Self.basic(login), login: login, expires: .now + Self.basicLife)
        }
        let isPlain = realm.lowercased().hasPrefix("http://")
        if login != nil, isPlain, !way.isPlain, !RegistryName.isLoopback(RegistryName.host(of: realm)) {
            throw ImageError(
                .registryDenied,
                "registry \(host) uses TLS but requires credentials to be sent unencrypted to \(realm)",
                hint: "no credentials were sent; contact the registry's administrator")
        }
        var fields: [(String, String)] = []
        if let scope = challenge.parameters["scope"] ?? scope { fields.append(("scope", scope)) }
        if let service = challenge.parameters["service"] { fields.append(("service", service)) }
        let request = try tokenRequest(realm, fields, login, way, of: host)
        let response: HTTPResponse
        do throws(HTTPError) { response = try await sources.client(for: source).send(request) } catch {
            throw ImageError(
                .registryUnreachable, "cannot get a token for registry \(host) from \(realm): \(error.message)",
                hint: error.hint, isTransient: error.isTransient)
        }
        guard response.isSuccess else {
            let said = "\(realm) did not issue a token (status \(response.status))"
            if response.status >= 500 || response.status == 429 || response.status == 408 {
                var error = ImageError(
                    .registryUnreachable, "registry \(host): \(said)", hint: "try again later", isTransient: true)
                error.retryAfterSeconds = response.headers["Retry-After"].flatMap {
                    RetryAfter.seconds($0, now: RegistryClient.now())
                }
                throw error
            }
            visitor.token = said
            return nil
        }
        visitor.token = nil
        struct Answer: Decodable {
            var token: String?
            var accessToken: String?
            /// Seconds; 60 where it is not said.
            var expiresIn: Int?
        }
        let answer = try? JSON.decode(Answer.self, from: Data(response.body))
        guard let token = answer?.token ?? answer?.accessToken, !token.isEmpty,
            token.utf8.allSatisfy({ $0 > 32 && $0 < 127 })
        else {
            throw ImageError(
                .registryDenied, "the response from \(realm) contains no token for registry \(host)",
                hint: "check that the name refers to an image registry")
        }
        // Until a request that is sent at its end has arrived.
        let seconds = max(1, min(answer?.expiresIn ?? 60, 86_400) - 5)
        return Grant(authorization: Secret("Bearer \(token)"), login: login, expires: .now + .seconds(seconds))
    }

    private func tokenRequest(
        _ realm: String, _ fields: [(String, String)], _ login: RegistryLogin?, _ way: RegistrySources.Way,
        of host: String
    ) throws(ImageError) -> HTTPRequest {
        let limits = HTTPLimits(connect: RegistrySources.connectLimit, total: .seconds(45), bodyBytesMax: 256 << 10)
        var trust = try sources.trust(in: RegistryName.host(of: realm))
        // What is believed about a registry holds for who gives out its tokens, mostly another port of the same machine.
        if trust == .system, !RegistryName.isLoopback(host) { trust = way.trust }
        func form(_ fields: [(String, String)]) -> String {
            fields.map { "\($0.0)=\(percentEncoded($0.1))" }.joined(separator: "&")
        }
        if let login, login.isIdentityToken {
            let all =
                fields + [
                    ("grant_type", "refresh_token"), ("client_id", "hivemind"), ("refresh_token", login.secret.text),
                ]
            // Not sent again to where a redirect leads.
            return HTTPRequest(
                method: "POST", url: realm, headers: ["Content-Type": "application/x-www-form-urlencoded"],
                body: .bytes(Array(form(all).utf8)), limits: limits, followsRedirects: false, trust: trust)
        }
        let url = fields.isEmpty ? realm : realm + (realm.contains("?") ? "&" : "?") + form(fields)
        var request = HTTPRequest(url: url, limits: limits, trust: trust)
        if let login { request.headers["Authorization"] = Self.basic(login).text }
        return request
    }

    private static func basic(_ login: RegistryLogin) -> Secret {
        Secret("Basic " + Data("\(login.username):\(login.secret.text)".utf8).base64EncodedString())
    }
}
