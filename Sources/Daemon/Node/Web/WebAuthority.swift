// SPDX-License-Identifier: Apache-2.0
internal import Crypto
package import FoundationEssentials
internal import Model
internal import Replication
internal import SwiftASN1
package import X509

/// Signs certificates for domains that no public authority knows. It is another one than that of the nodes: what it signs opens
/// nothing in the cluster.
struct WebAuthority: Sendable {
    static let days = 90

    let certificate: Certificate
    private let key: Certificate.PrivateKey

    /// PEM.
    var certificateText: String { get throws { try certificate.serializeAsPEM().pemString } }
    /// PEM of certificate and key, to be sealed.
    var text: String { get throws { try certificateText + "\n" + key.serializeAsPEM().pemString } }

    static func make(now: Date) throws -> WebAuthority {
        let key = Certificate.PrivateKey(P256.Signing.PrivateKey())
        let name = try DistinguishedName {
            OrganizationName("Hivemind")
            CommonName("Hivemind web routes")
        }
        return WebAuthority(certificate: try CertificateAuthority.selfSigned(name, key, now: now), key: key)
    }

    private init(certificate: Certificate, key: Certificate.PrivateKey) {
        self.certificate = certificate
        self.key = key
    }

    /// - Parameter text: as `text` gives it.
    init(_ text: String) throws {
        let pair = try KeyPair(text)
        (certificate, key) = (pair.certificate, pair.key)
    }

    /// - Returns: certificate, authority and key as PEM, and when it ends.
    func issue(_ domain: String, now: Date) throws -> (text: String, end: Date) {
        let own = Certificate.PrivateKey(P256.Signing.PrivateKey())
        let end = min(now + TimeInterval(Self.days) * 86_400, certificate.notValidAfter)
        let signed = try Certificate(
            version: .v3, serialNumber: Certificate.SerialNumber(), publicKey: own.publicKey,
            notValidBefore: max(now - CertificateAuthority.backdate, certificate.notValidBefore), notValidAfter: end,
            issuer: certificate.subject, subject: try DistinguishedName { CommonName(String(domain.prefix(64))) },
            extensions: try Certificate.Extensions {
                Critical(BasicConstraints.notCertificateAuthority)
                Critical(KeyUsage(digitalSignature: true))
                try ExtendedKeyUsage([.serverAuth])
                SubjectKeyIdentifier(hash: own.publicKey)
                AuthorityKeyIdentifier(keyIdentifier: SubjectKeyIdentifier(hash: key.publicKey).keyIdentifier)
                SubjectAlternativeNames([.dnsName(domain)])
            },
            issuerPrivateKey: key)
        return (
            try signed.serializeAsPEM().pemString + "\n" + certificateText + "\n" + own.serializeAsPEM().pemString, end
        )
    }
}

/// The private key in a PEM text and the certificate that belongs to it, wherever they stand.
package struct KeyPair: Sendable {
    package let certificate: Certificate
    package let key: Certificate.PrivateKey
    /// All of it in the order that servers show: the own certificate, those above it, the key.
    package let text: String

    private static let clockSeconds: TimeInterval = 3_600

    package struct Fault: Error {
        package var message: String
        package var hint: String
    }

    /// - Throws: `Fault`.
    package init(_ text: String) throws(Fault) {
        let hint = "cat fullchain.pem privkey.pem | hivemind secret set NAME"
        let documents = (try? PEMDocument.parseMultiple(pemString: text)) ?? []
        let chain = documents.filter { $0.discriminator == "CERTIFICATE" }
        guard !chain.isEmpty else { throw Fault(message: "is missing or not in PEM format", hint: hint) }
        guard let second = documents.first(where: { $0.discriminator.hasSuffix("PRIVATE KEY") }) else {
            throw Fault(message: "has no private key", hint: hint)
        }
        guard let key = try? Certificate.PrivateKey(pemDocument: second) else {
            throw Fault(
                message: "has a private key that cannot be read",
                hint: "use a private key in PEM format without a password")
        }
        let own = chain.firstIndex { (try? Certificate(pemDocument: $0))?.publicKey == key.publicKey }
        guard let own, let certificate = try? Certificate(pemDocument: chain[own]) else {
            throw Fault(message: "does not match its private key", hint: hint)
        }
        self.certificate = certificate
        self.key = key
        let others = chain.indices.filter { $0 != own }.map { chain[$0] }
        self.text = ([chain[own]] + others + [second]).map(\.pemString).joined(separator: "\n") + "\n"
    }

    /// - Throws: `Fault` also for one that browsers would not take for this domain.
    package init(_ text: String, for domain: String) throws(Fault) {
        try self.init(text)
        guard isFor(domain) else {
            throw Fault(
                message: "is for \(names.isEmpty ? "no domain" : names.joined(separator: ", "))",
                hint: "use a certificate that includes \(domain); browsers reject any other")
        }
    }

    /// Why browsers do not take it now; nil when they do.
    package func fault(at now: Date) -> Fault? {
        let hint = "renew the certificate, then run: cat fullchain.pem privkey.pem | hivemind secret set NAME"
        if certificate.notValidAfter <= now {
            return Fault(message: "expired at \(certificate.notValidAfter.timestamp)", hint: hint)
        }
        // Clocks differ.
        guard certificate.notValidBefore > now + Self.clockSeconds else { return nil }
        return Fault(
            message: "is not valid before \(certificate.notValidBefore.timestamp)",
            hint: "browsers reject the certificate until then")
    }

    /// DNS names it is for.
    package var names: [String] {
        ((try? certificate.extensions.subjectAlternativeNames)?.compactMap { name -> String? in
            if case .dnsName(let text) = name { text.lowercased() } else { nil }
        }) ?? []
    }

    /// Whether browsers that ask for a domain take it.
    func isFor(_ domain: String) -> Bool {
        let above = domain.split(separator: ".", maxSplits: 1).last.map { "*.\($0)" }
        return names.contains { $0 == domain || $0 == above }
    }
}
