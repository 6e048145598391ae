// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// Why browsers reject the certificate that the cluster has for a domain, and the step that is missing. Pure.
public enum CertificateTrust {
    /// For a node's own address, whose certificate the cluster signs.
    public static func warning(forNodeOf domain: ClusterDomain?) -> Reason {
        let setup: String = domain == nil ? "--domain DOMAIN --serve-ui" : "--serve-ui"
        return Reason(
            .waiting, "browsers do not trust the certificate of a node's own address",
            hint: domain.flatMap { $0.servesUI ? "use https://\($0.uiHost) instead" : nil }
                ?? "an admin can get a trusted address: hivemind cluster set \(setup)")
    }

    /// - Parameter certificates: see `StateView.servedCertificates`.
    /// - Returns: nil once an ACME server has issued the certificate.
    public static func warning(
        for domain: String, _ certificates: [String: WebCertificateRow], _ acme: ACMESettings?, zone: String? = nil
    )
        -> Reason?
    {
        let row: WebCertificateRow? = certificates[domain]
        if row?.source == .acme || row?.source == .given { return nil }
        let message: String = "browsers do not trust the certificate of `\(domain)`"
        // Without settings, the question is whether the usual CA would issue one.
        if let refusal = CertificatePlan.refusal(of: domain, by: acme ?? ACMESettings(), zone: zone) {
            return Reason(.waiting, "\(message): \(refusal.message)", advice: refusal.advice)
        }
        guard acme != nil else {
            return Reason(
                .waiting, "\(message): the cluster has no public certificate authority",
                hint: "get certificates from Let's Encrypt: hivemind route acme --email ADDRESS")
        }
        let hint: String = "the name's DNS record must point to a node; test it: hivemind route check '\(domain)'"
        let fault: String? = row?.fault ?? certificates[WebCertificateRow.Source.account.rawValue]?.fault
        return Reason(.waiting, "\(message) yet: \(fault ?? "a trusted one is being requested")", hint: hint)
    }

    public static func warning(for domain: String, in state: StateView) throws -> Reason? {
        warning(for: domain, try state.servedCertificates(), try state.acme(), zone: try state.servedZone())
    }
}
