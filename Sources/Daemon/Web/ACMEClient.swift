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
    }

    struct Issued: Sendable {
        /// The certificate with its chain and key, PEM.
        var text: String
        var start: Timestamp
        var end: Timestamp
    }

    /// The authority looks for the proof within a minute, or not at all.
    private static let patience = Duration.seconds(90)
    /// Between two looks at how far it is.
    private static let pollSecondsMax = 10

    let settings: ACMESettings
    let key: P256.Signing.PrivateKey
    let http: HTTPClient
    /// Nil: it is shown over http.
    var names: DNSHook?

    /// What the proxies answer with, behind the token they are asked for.
    static func thumbprint(of key: P256.Signing.PrivateKey) -> String {
        base64URL(SHA256.hash(data: Data(webKey(key).utf8)))
    }

    /// - Throws: `Fault` with the authority's own words.
    func certificate(of domain: String) async throws -> Issued {
        var talk = try await Talk(self)
        var account = Account()
        account.contact = settings.email.map { ["mailto:\($0)"] }
        _ = try await talk.post(talk.directory.newAccount, account)

        let order = try await talk.post(
            talk.directory.newOrder, OrderRequest(identifiers: [OrderRequest.Identifier(value: domain)]))
        guard let place = order.headers["Location"] else { throw Fault(message: "the order has no address") }
        let opened = try Self.decode(Order.self, order)
        for address in opened.authorizations { try await prove(address, &talk) }

        let own = Certificate.PrivateKey(P256.Signing.PrivateKey())
        let request = try CertificateSigningRequest(
            version: .v1, subject: DistinguishedName {}, privateKey: own,
            attributes: try CertificateSigningRequest.Attributes([
                .init(
                    ExtensionRequest(
                        extensions: try Certificate.Extensions { SubjectAlternativeNames([.dnsName(domain)]) }))
            ]), signatureAlgorithm: .ecdsaWithSHA256)
        var serializer = DER.Serializer()
        try serializer.serialize(request)
        _ = try await talk.post(opened.finalize, Finalization(csr: Self.base64URL(serializer.serializedBytes)))
        let done = try await wait(place, &talk, Order.self, \.status, until: "valid")
        guard let address = done.certificate else { throw Fault(message: "the order has no certificate") }
        let chain = String(decoding: try await talk.post(address, nil as Empty?).body, as: UTF8.self)
        return try Self.issued(chain + "\n" + (try own.serializeAsPEM().pemString), for: domain)
    }

    static func issued(_ text: String, for domain: String) throws(Fault) -> Issued {
        let pair: KeyPair
        do throws(KeyPair.Fault) { pair = try KeyPair(text, for: domain) } catch {
            throw Fault(message: "the certificate that the authority gave \(error.message)")
        }
        return Issued(
            text: text, start: pair.certificate.notValidBefore.timestamp, end: pair.certificate.notValidAfter.timestamp)
    }

    private func prove(_ address: String, _ talk: inout Talk) async throws {
        let authorization = try Self.decode(Authorization.self, try await talk.post(address, nil as Empty?))
        if authorization.status == "valid" { return }
        if let names { return try await prove(address, &talk, authorization, names) }
        guard let challenge = authorization.challenges.first(where: { $0.type == "http-01" }) else {
            throw Fault(message: "the authority takes no proof over http for this domain")
        }
        _ = try await talk.post(challenge.url, Empty())
        _ = try await wait(address, &talk, Authorization.self, \.status, until: "valid")
    }

    private func prove(
        _ address: String, _ talk: inout Talk, _ authorization: Authorization, _ names: DNSHook
    ) async throws {
        guard let challenge = authorization.challenges.first(where: { $0.type == "dns-01" }),
            let token = challenge.token
        else { throw Fault(message: "the authority takes no proof by name servers for this domain") }
        let name = DNSHook.name(of: authorization.identifier.value)
        let value = Self.proof(token: token, thumbprint: Self.thumbprint(of: key))
        try await names.note(value)
        try await names.call(.present, name, value)
        do {
            try await Task.sleep(for: names.pause)
            _ = try await talk.post(challenge.url, Empty())
            _ = try await wait(address, &talk, Authorization.self, \.status, until: "valid")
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

    private func wait<Value: Decodable>(
        _ address: String, _ talk: inout Talk, _ type: Value.Type, _ status: (Value) -> String, until wanted: String
    ) async throws -> Value {
        let end = ContinuousClock.now + Self.patience
        while ContinuousClock.now < end {
            let answer = try await talk.post(address, nil as Empty?)
            let value = try Self.decode(type, answer)
            if status(value) == wanted { return value }
            if status(value) == "invalid" { throw Fault(message: Self.complaint(answer.body)) }
            try await Task.sleep(for: .seconds(min(max(Self.retrySeconds(answer) ?? 1, 1), Self.pollSecondsMax)))
        }
        throw Fault(message: "the authority did not decide within \(Self.patience)")
    }

    // MARK: - What is said

    fileprivate struct Directory: Decodable {
        var newNonce: String
        var newAccount: String
        var newOrder: String
    }

    private struct Empty: Encodable {}

    private struct Account: Encodable {
        var termsOfServiceAgreed = true
        var contact: [String]?
    }

    private struct OrderRequest: Encodable {
        struct Identifier: Encodable {
            var type = "dns"
            var value: String
        }
        var identifiers: [Identifier]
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
        }
        struct Identifier: Decodable { var value: String }
        var identifier: Identifier
        var status: String
        var challenges: [Challenge]
    }

    private struct Finalization: Encodable { var csr: String }

    private static func decode<Value: Decodable>(_ type: Value.Type, _ response: HTTPResponse) throws -> Value {
        do { return try JSON.decodeExact(type, from: Data(response.body)) } catch {
            throw Fault(message: "what the authority says cannot be read")
        }
    }

    /// The innermost words: an order says only that a proof failed, the proof says why.
    fileprivate static func complaint(_ body: [UInt8]) -> String {
        struct Words: Decodable {
            struct Challenge: Decodable { var error: Inner? }
            struct Inner: Decodable { var detail: String? }
            var detail: String?
            var error: Inner?
            var challenges: [Challenge]?
        }
        let words = try? JSON.decodeExact(Words.self, from: Data(body))
        let said = words?.challenges?.compactMap { $0.error?.detail }.first ?? words?.error?.detail ?? words?.detail
        return said.map { String($0.prefix(400)) } ?? "it gives no reason"
    }

    fileprivate static func retrySeconds(_ answer: HTTPResponse) -> Int? {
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
        return fault
    }

    // MARK: - How it is said

    /// One conversation: every word is signed, and carries a number that the authority gave.
    private struct Talk {
        let client: ACMEClient
        let directory: Directory
        private var nonce: String?
        /// Address of the account, known from the first word on.
        private var account: String?

        init(_ client: ACMEClient) async throws {
            self.client = client
            let answer = try await client.send(HTTPRequest(url: client.settings.directory))
            guard answer.isSuccess, let directory = try? JSON.decodeExact(Directory.self, from: Data(answer.body))
            else {
                throw Fault(
                    message: "there is no authority at \(client.settings.directory) (status \(answer.status))",
                    isOfAccount: true, retrySeconds: ACMEClient.retrySeconds(answer))
            }
            self.directory = directory
        }

        /// - Parameter payload: nil to read.
        mutating func post(_ url: String, _ payload: (some Encodable)?) async throws -> HTTPResponse {
            for attempt in 1... {
                let body = try await sign(url, payload)
                let answer = try await client.send(
                    HTTPRequest(
                        method: "POST", url: url, headers: ["Content-Type": "application/jose+json"], body: .bytes(body)
                    ))
                nonce = answer.headers["Replay-Nonce"]
                if url == directory.newAccount { account = answer.headers["Location"] }
                if answer.isSuccess { return answer }
                let isStale = String(decoding: answer.body, as: UTF8.self).contains("acme:error:badNonce")
                guard isStale, attempt < 5 else {
                    throw ACMEClient.refusal(
                        answer, isRegistration: url == directory.newAccount, isOrder: url == directory.newOrder)
                }
            }
            throw CancellationError()
        }

        private mutating func sign(_ url: String, _ payload: (some Encodable)?) async throws -> [UInt8] {
            if nonce == nil {
                nonce = try await client.send(HTTPRequest(method: "HEAD", url: directory.newNonce)).headers[
                    "Replay-Nonce"]
            }
            guard let number = nonce else {
                throw Fault(message: "the authority gives no numbers to sign", isOfAccount: true)
            }
            nonce = nil
            let who = account.map { "\"kid\":\"\($0)\"" } ?? "\"jwk\":\(ACMEClient.webKey(client.key))"
            let head = "{\"alg\":\"ES256\",\(who),\"nonce\":\"\(number)\",\"url\":\"\(url)\"}"
            let protected = ACMEClient.base64URL(Array(head.utf8))
            let content = try payload.map { ACMEClient.base64URL(try JSON.encodeExact($0)) } ?? ""
            let signature = try client.key.signature(for: Data("\(protected).\(content)".utf8))
            return Array(
                #"{"protected":"\#(protected)","payload":"\#(content)","signature":"\#(ACMEClient.base64URL(signature.rawRepresentation))"}"#
                    .utf8)
        }
    }

    fileprivate func send(_ request: HTTPRequest) async throws -> HTTPResponse {
        var request = request
        request.limits = HTTPLimits(total: .seconds(30), bodyBytesMax: 1 << 20)
        if let authority = settings.authority { request.trust = .authorities(authority) }
        do throws(HTTPError) { return try await http.send(request) } catch {
            throw Fault(message: "the authority cannot be reached: \(error.message)", isOfAccount: true)
        }
    }

    /// In the one order and form that its thumbprint is made of (RFC 7638).
    fileprivate static func webKey(_ key: P256.Signing.PrivateKey) -> String {
        let point = Array(key.publicKey.rawRepresentation)
        return #"{"crv":"P-256","kty":"EC","x":"\#(base64URL(point[..<32]))","y":"\#(base64URL(point[32...]))"}"#
    }

    fileprivate static func base64URL(_ bytes: some Sequence<UInt8>) -> String {
        Data(bytes).base64EncodedString().replacing("+", with: "-").replacing("/", with: "_").replacing("=", with: "")
    }
}
