// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import FoundationEssentials
internal import HTTPClient
internal import Model

/// Signed requests to a certificate authority on behalf of one account (RFC 8555, 6 and 7.3).
struct ACMESession {
    typealias Fault = ACMEClient.Fault

    struct Directory: Decodable {
        struct Meta: Decodable { var externalAccountRequired: Bool? }
        var newNonce: String
        var newAccount: String
        var newOrder: String
        var renewalInfo: String?
        var meta: Meta?
    }

    /// With pauses of 1, 2, 4, 8 and 16 s.
    static let retriesMax = 5
    /// A longer `Retry-After` ends the attempt, so that other domains do not wait for it.
    static let waitSecondsMax = 30
    private static let badNoncesMax = 20

    private let client: ACMEClient
    let directory: Directory
    private var nonce: String?
    /// The account's URL.
    private var account: String?

    /// Finds or creates the account.
    init(_ client: ACMEClient) async throws {
        self.client = client
        // Few retries: no order is at stake yet, and the user may be waiting to see a wrong URL reported.
        directory = try await client.retrying(2) { try await client.directory() }
        try await logIn()
    }

    // MARK: - Requests

    /// A POST-as-GET.
    mutating func read(_ url: String) async throws -> HTTPResponse { try await post(url, nil as String?) }

    mutating func post(_ url: String, _ payload: (some Encodable)?, retries: Int = Self.retriesMax) async throws
        -> HTTPResponse
    {
        let content: [UInt8] = try payload.map { Array(try JSON.encodeExact($0)) } ?? []
        let client = client
        return try await client.retrying(retries) { try await send(content, to: url) }
    }

    private mutating func send(_ content: [UInt8], to url: String) async throws -> HTTPResponse {
        var badNonces = 0
        while true {
            var header = Header(alg: "ES256", url: url, kid: account, nonce: try await takeNonce())
            if account == nil { header.jwk = WebKey(client.key) }
            let key = client.key
            let signed = try Signed(header, content) { try key.signature(for: $0).rawRepresentation }
            let answer = try await client.send(
                HTTPRequest(
                    method: "POST", url: url, headers: ["Content-Type": "application/jose+json"],
                    body: .bytes(Array(try JSON.encodeExact(signed)))))
            nonce = answer.headers["Replay-Nonce"]
            if answer.isSuccess { return answer }
            let fault = ACMEClient.refusal(
                answer, isRegistration: url == directory.newAccount, isOrder: url == directory.newOrder)
            badNonces += 1
            guard fault.type == "badNonce", badNonces < Self.badNoncesMax else { throw fault }
        }
    }

    private mutating func takeNonce() async throws -> String {
        if let nonce = nonce.take() { return nonce }
        let answer = try await client.send(HTTPRequest(method: "HEAD", url: directory.newNonce))
        guard let nonce = answer.headers["Replay-Nonce"] else {
            throw Fault(
                message: "the ACME server returned no Replay-Nonce (status \(answer.status))", isOfAccount: true,
                retrySeconds: ACMEClient.retrySeconds(answer), isTransient: true)
        }
        return nonce
    }

    // MARK: - The account

    private struct Account: Codable {
        var termsOfServiceAgreed: Bool?
        var contact: [String]?
        var onlyReturnExisting: Bool?
        var externalAccountBinding: Signed?
    }

    private mutating func logIn() async throws {
        let contact: [String]? = client.settings.email.map { ["mailto:\($0)"] }
        let answer = try await register(contact)
        guard let url = answer.headers["Location"] else {
            throw Fault(message: "the ACME server returned no account URL", isOfAccount: true)
        }
        account = url
        // An existing account ignores the contact in the registration.
        struct Stored: Decodable { var contact: [String]? }
        let stored = try? JSON.decodeExact(Stored.self, from: Data(answer.body))
        guard answer.status == 200, stored?.contact ?? [] != contact ?? [] else { return }
        do { _ = try await post(url, Account(contact: contact ?? []), retries: 0) } catch var fault as Fault {
            // Some authorities do not support updates. That must not prevent a renewal.
            guard fault.type == "invalidContact" || fault.type == "unsupportedContact" else { return }
            fault.isOfAccount = true
            throw fault
        }
    }

    private mutating func register(_ contact: [String]?) async throws -> HTTPResponse {
        var request = Account(termsOfServiceAgreed: true, contact: contact)
        if let keyID = client.settings.eabKeyId {
            // Some authorities accept the credentials only once.
            do {
                return try await post(directory.newAccount, Account(onlyReturnExisting: true))
            } catch let fault as Fault where !fault.isTransient {
                request.externalAccountBinding = try binding(keyID, try await client.bindingKey())
            }
        }
        do { return try await post(directory.newAccount, request) } catch var fault as Fault {
            let isRequired = fault.type == "externalAccountRequired" || directory.meta?.externalAccountRequired == true
            if isRequired, request.externalAccountBinding == nil, !fault.isTransient {
                fault.message +=
                    " (the ACME server requires external account binding: "
                    + "`hivemind route acme --eab-kid ID --eab-secret SECRET`)"
            }
            throw fault
        }
    }

    /// RFC 8555, 7.3.4.
    private func binding(_ keyID: String, _ key: SymmetricKey) throws -> Signed {
        let header = Header(alg: "HS256", url: directory.newAccount, kid: keyID)
        return try Signed(header, Array(try JSON.encodeExact(WebKey(client.key)))) {
            Data(HMAC<SHA256>.authenticationCode(for: $0, using: key))
        }
    }

    /// Decodes an HMAC key as authorities hand it out: base64url, sometimes padded or in plain base64.
    static func bindingKey(_ text: [UInt8]) -> SymmetricKey? {
        let alphabet: [UInt8: UInt8] = [UInt8(ascii: "-"): UInt8(ascii: "+"), UInt8(ascii: "_"): UInt8(ascii: "/")]
        var digits: [UInt8] = text.filter { $0 > 0x20 && $0 != UInt8(ascii: "=") }.map { alphabet[$0] ?? $0 }
        while digits.count % 4 != 0 { digits.append(UInt8(ascii: "=")) }
        guard let bytes = Data(base64Encoded: Data(digits)), !bytes.isEmpty else { return nil }
        return SymmetricKey(data: bytes)
    }

    // MARK: - JSON Web Signatures

    /// Encoded with sorted keys, this is the form that a thumbprint needs (RFC 7638).
    struct WebKey: Encodable {
        var crv = "P-256"
        var kty = "EC"
        var x: String
        var y: String

        init(_ key: P256.Signing.PrivateKey) {
            let point = Array(key.publicKey.rawRepresentation)
            (x, y) = (ACMEClient.base64URL(point[..<32]), ACMEClient.base64URL(point[32...]))
        }
    }

    private struct Header: Encodable {
        var alg: String
        var url: String
        var kid: String?
        var nonce: String?
        var jwk: WebKey?
    }

    private struct Signed: Codable {
        var protected: String
        var payload: String
        var signature: String

        init(_ header: Header, _ content: [UInt8], sign: (Data) throws -> Data) throws {
            let (protected, payload) = (
                ACMEClient.base64URL(try JSON.encodeExact(header)), ACMEClient.base64URL(content)
            )
            signature = ACMEClient.base64URL(try sign(Data("\(protected).\(payload)".utf8)))
            self.protected = protected
            self.payload = payload
        }
    }
}
