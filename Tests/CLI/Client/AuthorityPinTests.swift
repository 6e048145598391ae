// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import Testing

@testable import APIClient
@testable import Replication

struct AuthorityPinTests {
    private let authority: CertificateAuthority
    private let pem: String

    init() throws {
        authority = try CertificateAuthority.make(clusterID: "c", now: Date())
        pem = try authority.certificateText
    }

    @Test func `the client computes the same digest as the daemon`() throws {
        for text in [pem, "# the CA\n\(pem)\n", pem.replacing("\n", with: "\r\n")] {
            try expectEqual(AuthorityPin.digest(of: text), Hexadecimal.text(authority.digest))
        }
    }

    @Test func `a second certificate is rejected`() throws {
        let other = try CertificateAuthority.make(clusterID: "other", now: Date()).certificateText
        for text in ["\(pem)\n\(other)", "\(pem)\n \(other)", pem + other, ""] {
            #expect(throws: AuthorityPin.Malformed.self) { try AuthorityPin.digest(of: text) }
        }
    }

    @Test func `a truncated or extended certificate is rejected`() throws {
        let body = pem.split(separator: "\n").dropFirst().dropLast().joined()
        let der = try #require(Data(base64Encoded: body))
        for bytes in (0..<der.count).map({ der.prefix($0) }) + [der + Data([0])] {
            let text = "-----BEGIN CERTIFICATE-----\n\(bytes.base64EncodedString())\n-----END CERTIFICATE-----"
            #expect(throws: AuthorityPin.Malformed.self) { try AuthorityPin.digest(of: text) }
        }
    }
}
