// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import Crypto
internal import DaemonSupport
internal import FoundationEssentials
internal import HTTPClient
internal import Model
internal import SwiftASN1
internal import X509

/// Asks an authority for a certificate by the protocol of Let's Encrypt (RFC 8555). That a domain is ours is shown over http, where the
/// web proxies answer for the account by themselves, or by its name server, which a hook is asked for.
struct ACMEClient: Sendable {
    struct Fault: Error {
        var message: String
        /// It is none of the domain: no other one would get a certificate either.
        var isOfAccount = false
        /// The authority wants to hear nothing for so long.
        var retrySeconds: Int?
        /// The same request may succeed in a moment.
        var isTransient = false
        var status: Int?
        /// The last part of the ACME error type, such as `orderNotReady`.
        var type: String?
    }

    /// An order that is about to be finalized, or was. With it, a later attempt can still download the certificate.
    struct PendingOrder: Codable, Sendable {
        var directory: String
        var url: String
        /// The certificate's private key, PEM.
        var key: String
        var createdAt: Timestamp
    }

    struct Issued: Sendable {
        /// The certificate with its chain and key, PEM.
        var text: String
        var start: Timestamp
        var end: Timestamp
    }

    /// The authority looks for the proof within a minute, or not at all.
    private static let patienceSeconds = 90
    /// An order that has been stuck for this long is replaced by a new one.
    private static let pendingMillisecondsMax: Int64 = 86_400_000
    /// Between two looks at how far it is.
    private static let pollSecondsMax = 10

    var settings: ACMESettings
    let key: P256.Signing.PrivateKey
    let http: HTTPClient
    /// Nil: it is shown over http.
    var names: DNSHook?
    /// The HMAC key for `settings.eabKeyId`. It is read only to create the account.
    var bindingKey: @Sendable () async throws -> SymmetricKey = {
        throw Fault(message: "no key is configured for external account binding", isOfAccount: true)
    }
    /// Stores an order before it is finalized.
    var save: @Sendable (PendingOrder) async throws -> Void = { _ in }
    var pause: @Sendable (Duration) async throws -> Void = { try await Task.sleep(for: $0) }

    /// What the proxies answer with, behind the token they are asked for.
    static func thumbprint(of key: P256.Signing.PrivateKey) throws -> String {
        base64URL(SHA256.hash(data: try JSON.encodeExact(ACMESession.WebKey(key))))
    }

    /// - Parameters:
    ///   - pending: left by an earlier attempt. It is finished if possible, because authorities limit duplicate certificates.
    ///   - replaces: the `ACMERenewal.identifier` of the current certificate.
    /// - Throws: `Fault` with the authority's own words.
    func certificate(of domain: String, pending: PendingOrder? = nil, replaces: String? = nil) async throws -> Issued {
        var session = try await ACMESession(self)
        if let pending, let issued = try await resume(pending, of: domain, &session) { return issued }

        let answer = try await newOrder(of: domain, replaces: replaces, &session)
        guard let url = answer.headers["Location"] else {
            throw Fault(message: "the ACME server returned no order URL")
        }
        for address in try Self.decode(Order.self, answer).authorizations { try await prove(address, &session) }
        let order = PendingOrder(
            directory: settings.directory, url: url, key: P256.Signing.PrivateKey().pemRepresentation,
            createdAt: Clock.now())
        try await save(order)
        return try await finish(order, of: domain, &session)
    }

    private func newOrder(of domain: String, replaces: String?, _ session: inout ACMESession) async throws
        -> HTTPResponse
    {
        var request = OrderRequest(identifiers: [OrderRequest.Identifier(value: domain)])
        if let replaces, session.directory.renewalInfo != nil {
            request.replaces = replaces
            do { return try await session.post(session.directory.newOrder, request) } catch let fault as Fault
                where !fault.isTransient || fault.status == 404
            {
                // Another order may have replaced the certificate already, or it belongs to another account.
                request.replaces = nil
            }
        }
        return try await session.post(session.directory.newOrder, request)
    }

    /// - Returns: nil if the order is of no use any more.
    private func resume(_ order: PendingOrder, of domain: String, _ session: inout ACMESession) async throws -> Issued?
    {
        guard order.directory == settings.directory, Clock.now() - order.createdAt < Self.pendingMillisecondsMax else {
            return nil
        }
        var exists = false
        do {
            let status = try Self.decode(Order.self, try await session.read(order.url)).status
            guard ["ready", "processing", "valid"].contains(status) else { return nil }
            exists = true
            return try await finish(order, of: domain, &session)
        } catch let fault as Fault where !fault.isTransient || (fault.status == 404 && !exists) {
            return nil
        }
    }

    /// Waits until the order is ready, finalizes it and downloads the certificate.
    private func finish(_ pending: PendingOrder, of domain: String, _ session: inout ACMESession) async throws -> Issued
    {
        let request = Finalization(csr: try Self.signingRequest(for: domain, key: pending.key))
        var isFinalized = false
        var lastFault: Fault?
        var waited = 0
        var answer = try await session.read(pending.url)
        while true {
            let order = try Self.decode(Order.self, answer)
            if order.status == "invalid" { throw Fault(message: Self.complaint(answer.body)) }
            if order.status == "valid", let url = order.certificate {
                let chain = String(utf8: try await session.read(url).body)
                return try Self.issued(chain + "\n" + pending.key, for: domain)
            }
            var wish: Int? = Self.retrySeconds(answer)
            if order.status == "ready", !isFinalized {
                do {
                    // Not repeated blindly: it may have taken effect although its answer was lost. The order's status tells.
                    answer = try await session.post(order.finalize, request, retries: 0)
                    (isFinalized, lastFault) = (true, nil)
                    continue
                } catch let fault as Fault where fault.isWorthRetrying || fault.type == "orderNotReady" {
                    (lastFault, wish) = (fault, max(fault.retrySeconds ?? 0, waited))
                }
            }
            guard try await pauseBetweenPolls(wish, waited: &waited) else { throw lastFault ?? Self.undecided }
            answer = try await session.read(pending.url)
        }
    }

    private static func signingRequest(for domain: String, key: String) throws -> String {
        let request = try CertificateSigningRequest(
            version: .v1, subject: DistinguishedName {},
            privateKey: Certificate.PrivateKey(try P256.Signing.PrivateKey(pemRepresentation: key)),
            attributes: try CertificateSigningRequest.Attributes([
                .init(
                    ExtensionRequest(
                        extensions: try Certificate.Extensions { SubjectAlternativeNames([.dnsName(domain)]) }))
            ]), signatureAlgorithm: .ecdsaWithSHA256)
        var serializer = DER.Serializer()
        try serializer.serialize(request)
        return base64URL(serializer.serializedBytes)
    }

    static func issued(_ text: String, for domain: String) throws(Fault) -> Issued {
        let pair: KeyPair
        do throws(KeyPair.Fault) { pair = try KeyPair(text, for: domain) } catch {
            throw Fault(message: "the certificate from the ACME server \(error.message)")
        }
        return Issued(
            text: text, start: pair.certificate.notValidBefore.timestamp, end: pair.certificate.notValidAfter.timestamp)
    }

    private func prove(_ address: String, _ session: inout ACMESession) async throws {
        let authorization = try Self.decode(Authorization.self, try await session.read(address))
        if authorization.status == "valid" { return }
        if let names { return try await prove(address, &session, authorization, names) }
        guard let challenge = authorization.challenges.first(where: { $0.type == "http-01" }) else {
            throw Fault(message: "the ACME server offers no HTTP-01 challenge for this domain")
        }
        try await validate(challenge, of: address, &session)
    }

    private func prove(
        _ address: String, _ session: inout ACMESession, _ authorization: Authorization, _ names: DNSHook
    ) async throws {
        guard let challenge = authorization.challenges.first(where: { $0.type == "dns-01" }),
            let token = challenge.token
        else { throw Fault(message: "the ACME server offers no DNS-01 challenge for this domain") }
        let name = DNSHook.name(of: authorization.identifier.value)
        let value = Self.proof(token: token, thumbprint: try Self.thumbprint(of: key))
        try await names.note(value)
        try await names.call(.present, name, value)
        do {
            try await Task.sleep(for: names.pause)
            try await validate(challenge, of: address, &session)
        } catch {
            await names.withdraw(name, value)
            throw error
        }
        await names.withdraw(name, value)
    }

    /// What the name server is to show (RFC 8555, 8.4).
    static func proof(token: String, thumbprint: String) -> String {
        base64URL(SHA256.hash(data: Data("\(token).\(thumbprint)".utf8)))
    }

    /// Starts a challenge and waits until its authorization is valid.
    private func validate(_ challenge: Authorization.Challenge, of address: String, _ session: inout ACMESession)
        async throws
    {
        do { _ = try await session.post(challenge.url, Empty()) } catch let fault as Fault where !fault.isTransient {
            // A challenge can be started only once, and an earlier request whose answer was lost may have done it.
            let current = try Self.decode(Authorization.self, try await session.read(address))
            let isStarted = current.challenges.contains { $0.url == challenge.url && $0.status == "processing" }
            guard isStarted || current.status != "pending" else { throw fault }
        }
        var waited = 0
        while true {
            let answer = try await session.read(address)
            let status = try Self.decode(Authorization.self, answer).status
            if status == "valid" { return }
            if status == "invalid" { throw Fault(message: Self.complaint(answer.body)) }
            guard status == "pending" || status == "processing" else {
                throw Fault(message: "the ACME authorization of the domain is \(Validation.shown(status))")
            }
            guard try await pauseBetweenPolls(Self.retrySeconds(answer), waited: &waited) else { throw Self.undecided }
        }
    }

    // MARK: - Waiting and retrying

    private static let undecided = Fault(
        message: "the ACME server did not finish within \(patienceSeconds) seconds", isTransient: true)

    /// - Returns: false when the time is up.
    private func pauseBetweenPolls(_ wish: Int?, waited: inout Int) async throws -> Bool {
        guard waited < Self.patienceSeconds else { return false }
        let seconds = min(max(wish ?? 1, 1), Self.pollSecondsMax)
        waited += seconds
        try await pause(.seconds(seconds))
        return true
    }

    /// Repeats a request after transient faults, with growing pauses.
    func retrying<Value>(_ retries: Int, _ request: () async throws -> Value) async throws -> Value {
        for attempt in 0..<retries {
            do { return try await request() } catch let fault as Fault where fault.isWorthRetrying {
                try await pause(.seconds(max(1 << attempt, fault.retrySeconds ?? 0)))
            }
        }
        return try await request()
    }

    // MARK: - What is said

    private struct Empty: Encodable {}

    private struct OrderRequest: Encodable {
        struct Identifier: Encodable {
            var type = "dns"
            var value: String
        }
        var identifiers: [Identifier]
        var replaces: String?
    }

    private struct Order: Decodable {
        var status: String
        var authorizations: [String]
        var finalize: String
        var certificate: String?
    }

    private struct Authorization: Decodable {
        struct Challenge: Decodable {
            var type: String
            var url: String
            var token: String?
            var status: String?
        }
        struct Identifier: Decodable { var value: String }
        var identifier: Identifier
        var status: String
        var challenges: [Challenge]
    }

    private struct Finalization: Encodable { var csr: String }

    static func decode<Value: Decodable>(_ type: Value.Type, _ response: HTTPResponse) throws -> Value {
        do { return try JSON.decodeExact(type, from: Data(response.body)) } catch {
            throw Fault(message: "cannot parse the response of the ACME server")
        }
    }

    /// The innermost words: an order says only that a proof failed, the proof says why.
    private static func complaint(_ body: [UInt8]) -> String {
        struct Words: Decodable {
            struct Challenge: Decodable { var error: Inner? }
            struct Inner: Decodable { var detail: String? }
            var detail: String?
            var error: Inner?
            var challenges: [Challenge]?
        }
        let words = try? JSON.decodeExact(Words.self, from: Data(body))
        let said = words?.challenges?.compactMap { $0.error?.detail }.first ?? words?.error?.detail ?? words?.detail
        return said.map { String($0.prefix(400)) } ?? "no reason given"
    }

    static func retrySeconds(_ answer: HTTPResponse) -> Int? {
        answer.headers["Retry-After"].flatMap { RetryAfter.seconds($0, now: Clock.now()) }
    }

    /// What an authority refuses, and for whom (RFC 8555, 6.7).
    /// - Parameters:
    ///   - isRegistration: the account itself was asked for.
    ///   - isOrder: the first word about a domain.
    static func refusal(_ answer: HTTPResponse, isRegistration: Bool, isOrder: Bool) -> Fault {
        struct Words: Decodable { var type: String? }
        let type = (try? JSON.decodeExact(Words.self, from: Data(answer.body)))?.type ?? ""
        let word = type.split(separator: ":").last ?? ""
        let ofAccount: Set<Substring> = ["accountDoesNotExist", "externalAccountRequired", "userActionRequired"]
        var fault = Fault(message: complaint(answer.body))
        // An account that was switched off is told so when it orders.
        fault.isOfAccount =
            isRegistration || answer.status == 503 || ofAccount.contains(word) || (isOrder && word == "unauthorized")
        fault.retrySeconds = retrySeconds(answer)
        (fault.status, fault.type) = (answer.status, String(word))
        // Let's Encrypt reads from replicas that lag: they answer 404 for a new order, authorization or certificate.
        let mayLag = (answer.status == 404 || word == "accountDoesNotExist") && !isRegistration
        fault.isTransient = mayLag || [408, 429].contains(answer.status) || answer.status >= 500
        return fault
    }

    // MARK: - How it is said

    func directory() async throws -> ACMESession.Directory {
        let answer = try await send(HTTPRequest(url: settings.directory))
        guard answer.isSuccess, let directory = try? Self.decode(ACMESession.Directory.self, answer) else {
            throw Fault(
                message: "no ACME directory at \(settings.directory) (status \(answer.status))", isOfAccount: true,
                retrySeconds: Self.retrySeconds(answer), isTransient: answer.status >= 500)
        }
        return directory
    }

    func send(_ request: HTTPRequest) async throws -> HTTPResponse {
        var request = request
        request.limits = HTTPLimits(total: .seconds(30), bodyBytesMax: 1 << 20)
        if let authority = settings.authority { request.trust = .authorities(authority) }
        do throws(HTTPError) { return try await http.send(request) } catch {
            // A connection can also break during the TLS handshake.
            throw Fault(
                message: "cannot reach the ACME server: \(error.message)", isOfAccount: true,
                isTransient: error.isTransient || error.code == .tls)
        }
    }

    static func base64URL(_ bytes: some Sequence<UInt8>) -> String {
        Data(bytes).base64EncodedString().replacing("+", with: "-").replacing("/", with: "_").replacing("=", with: "")
    }
}

extension ACMEClient.Fault {
    /// Within the same attempt. A rate limit that names no end lasts for hours.
    var isWorthRetrying: Bool {
        guard let retrySeconds else { return isTransient && status != 429 }
        return isTransient && retrySeconds <= ACMESession.waitSecondsMax
    }
}
