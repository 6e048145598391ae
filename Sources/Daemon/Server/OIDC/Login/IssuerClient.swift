// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import DaemonSupport
internal import FeatureAPI
internal import HTTPClient
internal import Model
internal import OIDCPlan
internal import Synchronization

/// An OIDC issuer, and how to connect to it.
struct Issuer: Hashable, Sendable {
    var url: String
    var ca: String?
    var allowHttp: Bool

    init(_ provider: OIDCProvider) { (url, ca, allowHttp) = (provider.issuer, provider.ca, provider.allowHttp == true) }
    init(_ rule: TrustRule) { (url, ca, allowHttp) = (rule.issuer, rule.ca, rule.allowHttp == true) }

    /// The URL of an endpoint in the discovery document; nil if the issuer does not have it.
    func endpoint(_ name: String, in discovery: JSONValue) throws(Problem) -> String? {
        guard let found: String = discovery[name]?.text else { return nil }
        // A remote issuer must not direct the node to the services on its loopback address.
        guard SettingsChecks.isSecure(found, allowHttp: allowHttp),
            found.hasPrefix("https://") || allowHttp || url.hasPrefix("http://")
        else { throw fault("has an invalid or unencrypted `\(name)`", hint: "the provider's endpoints must use https") }
        return found
    }

    func required(_ name: String, in discovery: JSONValue) throws(Problem) -> String {
        guard let found: String = try endpoint(name, in: discovery) else {
            throw fault("has no `\(name)` in its discovery document", hint: "enable this flow at the provider")
        }
        return found
    }

    func fault(_ text: String, hint: String? = nil) -> Problem {
        Problem(
            .providerUnreachable, "the identity provider \(url) \(text)",
            hint: hint ?? "check the provider, and that the nodes can reach it; API tokens and the socket still work")
    }
}

/// Talks to OIDC issuers, and caches their discovery documents and keys.
final class IssuerClient: Sendable {
    struct Metadata: Sendable {
        var discovery: JSONValue
        var keys: [JSONValue]
        /// When the download started.
        var at: ContinuousClock.Instant
    }

    /// A key that the issuer has withdrawn is accepted for at most this long.
    private static let cacheLife: Duration = .seconds(60)
    /// An issuer that hangs leaves connections for the others.
    private static let runningMaxPerIssuer: Int = 16
    private static let http = HTTPClient(transfersMax: 64, proxies: .environment())

    private let cache = Mutex<[Issuer: Metadata]>([:])
    private let running = Mutex<[String: Int]>([:])
    /// Forged tokens cause at most one download a second.
    private let downloads = SharedAnswers<Issuer, Result<Metadata, Problem>>(countMax: 256, kept: .seconds(1))

    func metadata(of issuer: Issuer) async throws -> Metadata {
        if let known: Metadata = cache.withLock({ $0[issuer] }), .now - known.at < Self.cacheLife { return known }
        return try await refreshed(issuer)
    }

    /// - Returns: the claims of a token that the issuer has signed.
    func verify(_ token: SignedToken, from issuer: Issuer) async throws -> Claims {
        let start: ContinuousClock.Instant = .now
        var known: Metadata = try await metadata(of: issuer)
        for attempt in 0...2 {
            if await token.isSigned(byOneOf: known.keys) { return token.unverified }
            // The issuer may have rotated its keys since they were downloaded.
            guard known.at < start, attempt < 2 else { break }
            if attempt == 1 { try await Task.sleep(for: .milliseconds(1_100)) }
            known = try await refreshed(issuer)
        }
        throw Claims.rejection(
            "has an invalid signature",
            hint: "use an unchanged token that is signed with a current key of \(issuer.url)")
    }

    private func refreshed(_ issuer: Issuer) async throws -> Metadata {
        let result: Result<Metadata, Problem> = try await downloads.answer(to: issuer) {
            do { return .success(try await self.download(issuer)) } catch let problem as Problem {
                return .failure(problem)
            }
        }
        return try result.get()
    }

    /// Downloads the discovery document and the keys.
    func download(_ issuer: Issuer) async throws -> Metadata {
        let start: ContinuousClock.Instant = .now
        let root: String = SettingsChecks.withoutSlash(issuer.url)
        let discovery: JSONValue = try await document(
            "discovery document", at: root + "/.well-known/openid-configuration", of: issuer)
        let named: String = discovery["issuer"]?.text ?? ""
        guard SettingsChecks.withoutSlash(named) == root else {
            throw issuer.fault(
                "has another issuer in its discovery document: \(Claims.shown(named))",
                hint: "use the issuer that the provider puts in its tokens")
        }
        let location: String = try issuer.required("jwks_uri", in: discovery)
        let keys: [JSONValue] = try await document("key set", at: location, of: issuer)["keys"]?.array ?? []
        guard !keys.isEmpty else { throw issuer.fault("publishes no signing keys") }
        let metadata = Metadata(discovery: discovery, keys: Array(keys.prefix(100)), at: start)
        cache.withLock { cache in
            cache = cache.filter { start - $0.value.at < Self.cacheLife }
            cache[issuer] = metadata
        }
        return metadata
    }

    private func document(_ what: String, at url: String, of issuer: Issuer) async throws -> JSONValue {
        let reply: (status: Int, json: JSONValue) = try await send(HTTPRequest(url: url), to: issuer)
        guard reply.status == 200, case .object = reply.json else {
            throw issuer.fault(
                "returned no \(what) (HTTP status \(reply.status))", hint: "check that \(url) returns a JSON document")
        }
        return reply.json
    }

    /// - Returns: the status, and the body or `null` if it is not JSON.
    func send(_ plain: HTTPRequest, to issuer: Issuer) async throws -> (status: Int, json: JSONValue) {
        let count: Int = change(running: issuer, by: 1)
        defer { _ = change(running: issuer, by: -1) }
        guard count <= Self.runningMaxPerIssuer else {
            throw Problem(.busy, "too many requests are waiting for the identity provider", hint: "try again later")
        }
        var request: HTTPRequest = plain
        request.headers["Accept"] = "application/json"
        // A redirect would take the credentials to another server.
        request.followsRedirects = false
        request.limits = HTTPLimits(connect: .seconds(5), total: .seconds(8), bodyBytesMax: 512 << 10)
        if let authorities: String = issuer.ca { request.trust = .authorities(authorities) }
        do throws(HTTPError) {
            let response: HTTPResponse = try await Self.http.send(request)
            return (response.status, JSONValue(parsing: String(utf8: response.body)) ?? .null)
        } catch {
            switch error.code {
            case .cancelled: throw CancellationError()
            case .timeout: throw issuer.fault("did not respond in time")
            case .tooLarge: throw issuer.fault("returned more than 512 KiB")
            case .couldNotConnect:
                throw issuer.fault(error.isHostUnknown ? "has an unknown host name" : "is unreachable")
            case .connectionLost: throw issuer.fault("closed the connection, or does not speak HTTP")
            case .tls:
                throw issuer.fault(
                    "has no trusted TLS certificate", hint: "check the host name, or give its CA with --ca-file")
            case .badRequest, .libraryMissing, .tooManyRedirects, .status:
                throw issuer.fault("cannot be called: \(error.message)", hint: error.hint)
            }
        }
    }

    private func change(running issuer: Issuer, by step: Int) -> Int {
        running.withLock { running in
            let count: Int = running[issuer.url, default: 0] + step
            running[issuer.url] = count == 0 ? nil : count
            return count
        }
    }
}
