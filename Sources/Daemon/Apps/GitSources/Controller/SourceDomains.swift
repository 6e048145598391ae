// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import FeatureAPI
internal import Model
internal import Orchestrator
internal import SourcePlan
internal import Store

extension SourceStore {
    /// Puts the cluster domain into the preview settings of a request.
    func completingPreviews(_ request: SourceSettings, of key: ObjectKey) async throws -> SourceSettings {
        let host: WebAddress? = request.previewDomain.flatMap { try? WebAddress($0) }
        guard request.previews != nil || host?.isShort == true else { return request }
        try await backend.catchUp()
        let domain: String? = try await backend.state.read { try $0.clusterDomain()?.name }
        let stored: String? = try await source(key)?.settings.previewDomain
        var settings: SourceSettings = request
        switch request.previews {
        case nil:
            // A name that is older than the cluster domain keeps its meaning.
            if let domain, let host, host.description != stored { settings.previewDomain = "\(host).\(domain)" }
        case false?: settings.previewDomain = ""
        case true?:
            guard let domain else {
                throw Problem(
                    .conflict, "cannot name the previews: the cluster has no domain",
                    hint: "use --preview-domain, or have an admin run `hivemind cluster set --domain DOMAIN`"
                ).at("previews")
            }
            settings.previewDomain = domain
        }
        return settings
    }
}

extension StateView {
    /// Adds the public address of the webhook, and the steps that the source's addresses need for a trusted certificate.
    func addAddresses(to view: inout SourceView) throws {
        var hosts: [String] = view.previews.filter { $0.commit != nil && $0.state != .expired }.compactMap(\.domain)
        if let path = view.webhookPath {
            let host: String? = try servedUIHost()
            view.webhookUrl = host.map { "https://\($0)\(path)" }
            if let host { hosts.insert(host, at: 0) }
        }
        guard !hosts.isEmpty else { return }
        let certificates: [String: WebCertificateRow] = try servedCertificates()
        let acme: ACMESettings? = try acme()
        guard let warning = hosts.lazy.compactMap({ CertificateTrust.warning(for: $0, certificates, acme) }).first
        else { return }
        view.notes.append("\(warning.message); \(warning.hint ?? "")")
    }
}
