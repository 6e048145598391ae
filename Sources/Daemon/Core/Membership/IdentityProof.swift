// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import FoundationEssentials
package import Model
internal import SwiftASN1
internal import X509

/// What a node shows to get another certificate where its own opens no connection any more: because it expired, or because the
/// cluster goes on under another id. Good for that alone.
package struct IdentityProof: Codable, Sendable {
    /// The current one, as PEM.
    package var certificate: String
    /// PEM, the request for the next one.
    package var request: String
    /// Base64: the request (DER), signed with the key of the current certificate (ECDSA P-256, SHA-256). It is useless
    /// without the request's key.
    var signature: String

    package static let purpose = "hivemind renewal 1\n"

    /// - Parameters: PEM of certificate and key as they are on disk.
    init(certificate: String, key: String, request: CertificateSigningRequest) throws {
        let key = try P256.Signing.PrivateKey(pemRepresentation: key)
        self.certificate = certificate
        self.request = try request.serializeAsPEM().pemString
        signature = try key.signature(for: try Self.said(request)).derRepresentation.base64EncodedString()
    }

    private static func said(_ request: CertificateSigningRequest) throws -> Data {
        var serializer = DER.Serializer()
        try serializer.serialize(request)
        return Data(purpose.utf8) + Data(serializer.serializedBytes)
    }

    /// Whose certificate it is.
    package struct Claim: Hashable, Sendable {
        package var clusterID: String
        package var node: NodeID
        package var notBefore: Timestamp
        package var notAfter: Timestamp
    }

    /// Everything is checked but the time.
    /// - Parameter authorities: PEM.
    /// - Throws: `Problem` `unauthenticated` when it proves nothing.
    package func verify(by authorities: [String]) throws(Problem) -> Claim {
        do {
            let shown = try Certificate(pemEncoded: certificate)
            let asked = try CertificateSigningRequest(pemEncoded: request)
            guard
                try authorities.contains(where: {
                    try Certificate(pemEncoded: $0).publicKey.isValidSignature(shown.signature, for: shown)
                })
            else { throw Self.refusal("is not signed by a certificate authority of this cluster") }
            guard let key = P256.Signing.PublicKey(shown.publicKey), let bytes = Data(base64Encoded: signature),
                key.isValidSignature(
                    try P256.Signing.ECDSASignature(derRepresentation: bytes), for: try Self.said(asked))
            else { throw Self.refusal("was presented without proof of its private key") }
            guard let claim = Self.claim(of: shown) else { throw Self.refusal("does not identify a node") }
            return claim
        } catch let problem as Problem {
            throw problem
        } catch {
            throw Problem(.badRequest, "cannot read the node's proof of identity: \(error)")
        }
    }

    private static func refusal(_ why: String) -> Problem {
        Problem(.unauthenticated, "the certificate \(why)", hint: "empty the data directory and join again")
    }

    static func claim(of certificate: Certificate) -> Claim? {
        // An extension that cannot be read names nobody.
        guard let names = try? certificate.extensions.subjectAlternativeNames else { return nil }
        for name in names {
            guard case .uniformResourceIdentifier(let uri) = name, uri.hasPrefix("hivemind://") else { continue }
            let parts = uri.dropFirst("hivemind://".count).split(separator: "/", omittingEmptySubsequences: false)
            guard parts.count == 3, parts[1] == "nodes", !parts[0].isEmpty, !parts[2].isEmpty else { continue }
            return Claim(
                clusterID: String(parts[0]), node: NodeID(String(parts[2])),
                notBefore: certificate.notValidBefore.timestamp, notAfter: certificate.notValidAfter.timestamp)
        }
        return nil
    }
}
