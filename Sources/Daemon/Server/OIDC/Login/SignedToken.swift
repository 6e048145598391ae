// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Crypto
internal import FoundationEssentials
internal import Idioms
internal import JWTKit
internal import Model
internal import OIDCPlan

/// A JSON Web Token whose signature is not verified yet.
struct SignedToken: Sendable {
    private static let bytesMax: Int = 32_768
    /// The accepted algorithms with their key types. With HMAC, a public key could serve as the signing secret.
    private static let keyTypes: [String: String] = [
        "RS256": "RSA", "RS384": "RSA", "RS512": "RSA", "PS256": "RSA", "PS384": "RSA", "PS512": "RSA", "ES256": "EC",
        "ES384": "EC", "ES512": "EC", "EdDSA": "OKP",
    ]

    /// `Claims` checks the payload.
    private struct AnyPayload: JWTPayload {
        func verify(using algorithm: some JWTAlgorithm) throws {}
    }

    let unverified: Claims
    /// Identifies the token for the replay check. It leaves out the signature, which has more than one valid form.
    let digest: String
    private let text: Secret
    private let algorithm: String
    private let keyID: String?

    init(_ text: Secret) throws(Problem) {
        let parts: [Substring] = text.text.parts(between: ".")
        guard text.text.utf8.count <= Self.bytesMax, parts.count == 3, let header: JSONValue = Self.object(parts[0]),
            let payload: JSONValue = Self.object(parts[1]), header["crit"] == nil
        else {
            throw Claims.rejection(
                "is malformed", hint: "use a signed JSON Web Token of at most 32 KiB: three parts separated by dots")
        }
        let algorithm: String = header["alg"]?.text ?? "none"
        let hint: String = "the issuer must sign with an RSA, ECDSA or EdDSA key"
        guard algorithm.lowercased() != "none", !parts[2].isEmpty else {
            throw Claims.rejection("is unsigned", hint: hint)
        }
        guard Self.keyTypes[algorithm] != nil else {
            throw Claims.rejection("uses the unsupported signature algorithm \(Claims.shown(algorithm))", hint: hint)
        }
        let claims = Claims(payload)
        self.text = text
        self.algorithm = algorithm
        keyID = header["kid"]?.text
        unverified = claims
        digest = Digests.hexadecimal(
            claims.values("jti").first.map { "id \(claims.issuer) \($0)" } ?? "token \(parts[0]).\(parts[1])")
    }

    /// - Parameter keys: the issuer's JSON Web Keys. Keys that the token itself brings or links to are never used.
    func isSigned(byOneOf keys: [JSONValue]) async -> Bool {
        for key in keys where fits(key) {
            var members: [String: JSONValue] = ["alg": .text(algorithm), "kid": .text("key")]
            for name in ["kty", "n", "e", "crv", "x", "y"] { members[name] = key[name] }
            // A key that cannot be read verifies nothing, and must not stop the other keys from being tried.
            let collection = JWTKeyCollection()
            guard let parsed: JWK = try? JWK(json: JSONValue.object(members).jsonText),
                (try? await collection.add(jwk: parsed, isDefault: true)) != nil
            else { continue }
            if (try? await collection.verify(text.text, as: AnyPayload.self)) != nil { return true }
        }
        return false
    }

    private func fits(_ key: JSONValue) -> Bool {
        guard key["kty"]?.text == Self.keyTypes[algorithm], key["use"]?.text ?? "sig" == "sig" else { return false }
        guard key["alg"]?.text ?? algorithm == algorithm else { return false }
        return keyID == nil || key["kid"] == nil || key["kid"]?.text == keyID
    }

    private static func object(_ part: Substring) -> JSONValue? {
        let standard = String(part.map { (letter: Character) in letter == "-" ? "+" : letter == "_" ? "/" : letter })
        let padding = String(repeating: "=", count: (4 - standard.utf8.count % 4) % 4)
        guard let bytes: Data = Data(base64Encoded: standard + padding),
            let text: String = String(validating: bytes, as: UTF8.self),
            let value: JSONValue = JSONValue(parsing: text),
            case .object = value
        else { return nil }
        return value
    }
}

/// SHA-256 digests of text.
enum Digests {
    static func hexadecimal(_ text: String) -> String { Hexadecimal.text(Array(SHA256.hash(data: Data(text.utf8)))) }

    static func base64URL(_ text: String) -> String {
        let standard: String = Data(SHA256.hash(data: Data(text.utf8))).base64EncodedString().filter { $0 != "=" }
        return String(standard.map { (letter: Character) in letter == "+" ? "-" : letter == "/" ? "_" : letter })
    }
}
