// SPDX-License-Identifier: Apache-2.0
internal import Crypto
package import DaemonSupport
package import FoundationEssentials
package import Model
internal import SwiftASN1
package import X509

/// The cluster's own authority: it signs what its nodes show one another, and nothing else.
///
/// The key stays with the voters. Everything here is a value of its arguments but for the random serial numbers.
package struct CertificateAuthority: Sendable {
    static let authorityDays = 3_650
    static let nodeDays = 90
    /// How far back a certificate begins, for clocks that are behind.
    package static let backdate: TimeInterval = 86_400

    package let certificate: Certificate
    private let key: Certificate.PrivateKey

    /// A new authority of a new cluster.
    package static func make(clusterID: String, now: Date) throws -> CertificateAuthority {
        let key = Certificate.PrivateKey(P256.Signing.PrivateKey())
        let name = try DistinguishedName {
            OrganizationName(clusterID)
            // Of each its own: whoever looks for the issuer of a certificate finds one.
            // Released wording: it is the subject of existing CA certificates.
            CommonName("hivemind authority \(Hexadecimal.text(Array(digest(of: key.publicKey).prefix(4))))")
        }
        return CertificateAuthority(certificate: try selfSigned(name, key, now: now), key: key)
    }

    /// What an authority shows of itself; it signs nothing that signs in turn.
    package static func selfSigned(_ name: DistinguishedName, _ key: Certificate.PrivateKey, now: Date) throws
        -> Certificate
    {
        try Certificate(
            version: .v3, serialNumber: Certificate.SerialNumber(), publicKey: key.publicKey,
            notValidBefore: now - backdate, notValidAfter: now + TimeInterval(authorityDays) * 86_400,
            issuer: name, subject: name,
            extensions: try Certificate.Extensions {
                Critical(BasicConstraints.isCertificateAuthority(maxPathLength: 0))
                Critical(KeyUsage(keyCertSign: true, cRLSign: true))
                SubjectKeyIdentifier(hash: key.publicKey)
            },
            issuerPrivateKey: key)
    }

    private init(certificate: Certificate, key: Certificate.PrivateKey) {
        self.certificate = certificate
        self.key = key
    }

    /// - Throws: `DaemonError` when the two are no pair or not PEM.
    package init(certificate: String, key: String) throws(DaemonError) {
        do {
            self.certificate = try Certificate(pemEncoded: certificate)
            self.key = try Certificate.PrivateKey(pemEncoded: key)
        } catch {
            throw DaemonError("cannot read the cluster's certificate authority: \(error)")
        }
        guard self.key.publicKey == self.certificate.publicKey else {
            throw DaemonError("the CA key does not match the CA certificate")
        }
    }

    /// PEM.
    package var certificateText: String {
        get throws { try Self.text(of: certificate) }
    }

    package static func text(of certificate: Certificate) throws -> String {
        try certificate.serializeAsPEM().pemString
    }

    /// PEM; for a file only its owner reads.
    package var keyText: String {
        get throws { try key.serializeAsPEM().pemString }
    }

    /// What a join token carries: SHA-256 of the public key.
    package var digest: [UInt8] { Self.digest(of: certificate) }

    package static func digest(of authority: Certificate) -> [UInt8] {
        digest(of: authority.publicKey)
    }

    private static func digest(of key: Certificate.PublicKey) -> [UInt8] {
        Array(SHA256.hash(data: key.subjectPublicKeyInfoBytes))
    }

    /// The digest in hexadecimal, as the state names it.
    package static func id(of authority: Certificate) -> String { Hexadecimal.text(digest(of: authority)) }

    /// Whom a certificate names.
    package struct Subject: Hashable, Sendable {
        /// DNS subject alternative name.
        package var name: String
        package var node: String
        package var clusterID: String

        package init(name: String, node: String, clusterID: String) {
            self.name = name
            self.node = node
            self.clusterID = clusterID
        }

        /// Subject alternative name that says which node of which cluster this is, whatever it is called.
        package var uri: String { "hivemind://\(clusterID)/nodes/\(node)" }
    }

    /// For both ends of connections between nodes. Nothing of `request` counts but its key, whose possession it proves.
    /// - Throws: `DaemonError` when the request is not signed with its own key.
    /// - Parameter skew: how far `now`, the system clock, is ahead of the trusted time. The certificate is valid by both.
    package func issue(
        _ request: CertificateSigningRequest, to subject: Subject, now: Date,
        skew: TimeInterval = TimeInterval(Clock.skew() / 1000)
    ) throws(DaemonError) -> Certificate {
        guard request.publicKey.isValidSignature(request.signature, for: request) else {
            throw DaemonError("the certificate signing request is not signed with its own key")
        }
        do {
            return try Certificate(
                version: .v3, serialNumber: Certificate.SerialNumber(), publicKey: request.publicKey,
                notValidBefore: max(min(now, now - skew) - Self.backdate, certificate.notValidBefore),
                notValidAfter: min(
                    max(now, now - skew) + TimeInterval(Self.nodeDays) * 86_400, certificate.notValidAfter),
                issuer: certificate.subject,
                subject: try DistinguishedName {
                    OrganizationName(subject.clusterID)
                    CommonName(subject.name)
                },
                extensions: try Certificate.Extensions {
                    Critical(BasicConstraints.notCertificateAuthority)
                    Critical(KeyUsage(digitalSignature: true))
                    try ExtendedKeyUsage([.serverAuth, .clientAuth])
                    SubjectKeyIdentifier(hash: request.publicKey)
                    AuthorityKeyIdentifier(keyIdentifier: SubjectKeyIdentifier(hash: key.publicKey).keyIdentifier)
                    SubjectAlternativeNames([
                        .dnsName(subject.name), .uniformResourceIdentifier(subject.uri),
                    ])
                },
                issuerPrivateKey: key)
        } catch {
            throw DaemonError("cannot issue a certificate for `\(subject.name)`: \(error)")
        }
    }
}

/// A node's key and its request for a certificate.
package struct CertificateRequest: Sendable {
    package let key: Certificate.PrivateKey
    package let request: CertificateSigningRequest

    /// PEM; for a file only its owner reads.
    package var keyText: String {
        get throws { try key.serializeAsPEM().pemString }
    }

    package init(name: String) throws {
        key = Certificate.PrivateKey(P256.Signing.PrivateKey())
        request = try CertificateSigningRequest(
            version: .v1, subject: try DistinguishedName { CommonName(name) }, privateKey: key,
            attributes: CertificateSigningRequest.Attributes(), signatureAlgorithm: .ecdsaWithSHA256)
    }
}

extension Date {
    package init(_ timestamp: Timestamp) { self.init(timeIntervalSince1970: Double(timestamp.milliseconds) / 1000) }

    /// To the millisecond below.
    package var timestamp: Timestamp { Timestamp(milliseconds: Int64((timeIntervalSince1970 * 1000).rounded(.down))) }
}

/// When a certificate is to be renewed: from the middle of its life on, each node at a moment of its own.
package enum Renewal {
    /// Of its own for each member.
    package static func spread(of member: UInt64) -> Double { Double(member % 97) / 97 }

    /// - Parameter spread: in 0..<1, of this node; what a whole cluster got in one minute is not renewed in one minute.
    package static func due(from start: Date, to end: Date, spread: Double) -> Date {
        // One that covers a jump of the clock is longer than usual.
        let usual: TimeInterval = TimeInterval(CertificateAuthority.nodeDays) * 86_400 + CertificateAuthority.backdate
        return end - min(end.timeIntervalSince(start), usual) * (0.5 - 0.1 * spread)
    }

    /// TLS goes by the system clock. While that is behind the trusted time, a new certificate would not help.
    package static func isInvalid(from start: Date, to end: Date) -> Bool {
        end <= Date() || start > max(Date(), Date(Clock.now()))
    }
}
