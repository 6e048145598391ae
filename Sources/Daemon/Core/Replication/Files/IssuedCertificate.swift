// SPDX-License-Identifier: Apache-2.0
package import FoundationEssentials
internal import X509

extension ClusterFiles {
    /// A new key and its certificate, made by an authority that is at hand.
    package func issue(
        by authority: CertificateAuthority, to subject: CertificateAuthority.Subject, authorities: [String], now: Date
    ) throws {
        let request = try CertificateRequest(name: subject.name)
        let certificate = try authority.issue(request.request, to: subject, now: now)
        try write(
            certificate: try CertificateAuthority.text(of: certificate), key: try request.keyText,
            authorities: authorities)
    }
}
