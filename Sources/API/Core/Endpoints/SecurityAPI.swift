// SPDX-License-Identifier: Apache-2.0

/// The endpoints for node certificates and the cluster's CA.
public enum SecurityAPI {
    public static let certificates = Endpoint<NoBody, CertificatesView>(
        .get, "/v1/security/certificates", access: .read(.security), group: .cluster,
        summary: "List node certificates")
    public static let renewCertificates = Endpoint<CertificateRenewRequest, CertificatesView>(
        .post, "/v1/security/certificates/renew", access: .write(.security), group: .cluster,
        summary: "Renew node certificates", isBodyOptional: true, statuses: [202])
    public static let rotateAuthority = Endpoint<NoBody, CertificatesView>(
        .post, "/v1/security/authority/rotate", access: .write(.security), group: .cluster,
        summary: "Rotate the cluster's certificate authority", statuses: [202])
    public static let authority = Endpoint<NoBody, AuthorityView>(
        .get, "/v1/authority", access: .public, group: .nodes, summary: "Show the cluster's certificate authority")
}
