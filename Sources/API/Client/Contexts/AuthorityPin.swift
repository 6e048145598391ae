// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import FoundationEssentials
internal import Model

/// The digest that identifies a cluster's certificate authority (CA).
///
/// The client finds the public key itself, because linking X509 for one field would slow down every command. libcurl validates the
/// certificate when it connects. The daemon computes the same digest in `CertificateAuthority`.
enum AuthorityPin {
    struct Malformed: Error, CustomStringConvertible { var description: String }

    /// The SHA-256 of the public key, in hexadecimal.
    /// - Parameter authority: exactly one certificate, in PEM.
    static func digest(of authority: String) throws(Malformed) -> String {
        // RFC 5280, 4.1: Certificate, TBSCertificate, SubjectPublicKeyInfo.
        var file = Elements(try der(authority)[...])
        var certificate = Elements(try file.next(.sequence))
        var fields = Elements(try certificate.next(.sequence))
        _ = try (certificate.next(.sequence), certificate.next(.bitString))
        guard file.rest.isEmpty, certificate.rest.isEmpty else { throw Elements.malformed }
        if fields.rest.first == Tag.version.rawValue { _ = try fields.next(.version) }
        // The serial number, the signature algorithm, the issuer, the validity and the subject.
        for tag in [Tag.integer, .sequence, .sequence, .sequence, .sequence] { _ = try fields.next(tag) }
        var keyInfo = Elements(try fields.next(.sequence))
        _ = try keyInfo.next(.sequence)
        let key = try keyInfo.next(.bitString)
        // The first byte of a bit string counts its unused bits.
        guard key.first == 0, key.count > 1 else { throw Elements.malformed }
        return Hexadecimal.text(Array(SHA256.hash(data: key.dropFirst())))
    }

    /// Rejects a second document: the caller trusts all of `pem`, so no certificate may hide behind the pinned one.
    private static func der(_ pem: String) throws(Malformed) -> [UInt8] {
        let lines = pem.split(whereSeparator: \.isNewline)
        guard Array(pem.utf8).ranges(of: Array("-----BEGIN".utf8)).count == 1,
            let start = lines.firstIndex(of: "-----BEGIN CERTIFICATE-----"),
            let end = lines[start...].firstIndex(of: "-----END CERTIFICATE-----"),
            let data = Data(base64Encoded: lines[(start + 1)..<end].joined())
        else { throw Malformed(description: "expected exactly one PEM certificate") }
        return Array(data)
    }

    private enum Tag: UInt8 {
        case integer = 0x02
        case bitString = 0x03
        case sequence = 0x30
        case version = 0xa0
    }

    /// Reads consecutive DER elements.
    private struct Elements {
        static let malformed = Malformed(description: "the certificate is not valid DER")

        private(set) var rest: ArraySlice<UInt8>

        init(_ bytes: ArraySlice<UInt8>) { rest = bytes }

        /// Returns the content of the next element, which must have this tag.
        mutating func next(_ tag: Tag) throws(Malformed) -> ArraySlice<UInt8> {
            guard rest.popFirst() == tag.rawValue, let first = rest.popFirst() else { throw Self.malformed }
            var length = Int(first)
            if first >= 0x80 {
                let count = Int(first & 0x7f)
                guard (1...3).contains(count), rest.count >= count else { throw Self.malformed }
                length = rest.prefix(count).reduce(0) { $0 << 8 | Int($1) }
                rest = rest.dropFirst(count)
            }
            guard rest.count >= length else { throw Self.malformed }
            defer { rest = rest.dropFirst(length) }
            return rest.prefix(length)
        }
    }
}
