// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model
internal import Projects

/// `tls` of an Ingress. A route takes one secret with certificate and key, which is made of the two.
struct KubeCertificates: Sendable {
    private struct Choice {
        /// None for all.
        var hosts: [String]
        /// Nil where the cluster makes the certificate.
        var secret: String?
    }

    private var choices: [Choice] = []

    var isEmpty: Bool { choices.isEmpty }

    /// Nil when one cannot be used: browsers would be shown another one.
    init?(_ object: KubeObject, hosts: [String], _ draft: inout KubeDraft) {
        for entry in object.node["spec"]?["tls"]?.items ?? [] {
            var choice = Choice(hosts: entry["hosts"]?.texts.map { $0.lowercased() } ?? [])
            if !hosts.isEmpty, !hosts.contains(where: { Self.isFor(choice.hosts, $0.lowercased()) }) {
                draft.say(.changed, entry, "no Ingress rule matches these hosts")
            }
            if let place = entry["secretName"], let name = place.text, !name.isEmpty {
                if let source = draft.data.find(.secret, name, in: object.namespace) {
                    guard let file = Self.joined(source) else {
                        draft.refuse(
                            place,
                            "Secret `\(name)` does not contain a PEM certificate in tls.crt and its key in "
                                + "tls.key")
                        return nil
                    }
                    draft.give([file], in: object.namespace)
                    choice.secret = file.name
                } else {
                    choice.secret = Self.existing(name, in: object.namespace, place, &draft)
                }
            }
            choices.append(choice)
        }
    }

    /// The secret `NAME.pem`, or nil if the Secret has no certificate and key.
    static func joined(_ source: KubeData.Source) -> ProjectPlan.GivenFile? {
        let parts = ["tls.crt", "tls.key"].map { source[$0]?.content ?? [] }
        let texts = parts.map { String(decoding: $0, as: UTF8.self) }
        guard texts[0].contains("BEGIN CERTIFICATE"), texts[1].contains("PRIVATE KEY") else { return nil }
        return ProjectPlan.GivenFile(
            kind: .secret, name: KubeData.name(.secret, source.object, "pem"),
            content: SecretBytes(parts[0] + [UInt8(ascii: "\n")] + parts[1]))
    }

    /// The cluster's secret with this certificate, or nil if the cluster has to issue one.
    private static func existing(
        _ name: String, in namespace: String?, _ place: KubeNode, _ draft: inout KubeDraft
    ) -> String? {
        let source: KubeData.Source? = draft.source(.secret, name, in: namespace)
        let joined: String = KubeData.name(.secret, name, "pem")
        let stored: Set<String> = draft.existing.secrets[namespace] ?? []
        if let found = [joined, name].first(where: stored.contains) { return found }
        let remedy: String =
            "to use your own, run this first: cat tls.crt tls.key | hivemind secret set \(joined)"
            + (namespace.map(ObjectKey.flag) ?? "")
        if source == nil {
            draft.say(
                .changed, place,
                "the Secret is not in these files or in the cluster, so the cluster issues a certificate; \(remedy)")
        } else {
            draft.warn(
                place,
                "a route needs certificate and key in one secret, so the cluster issues a certificate; \(remedy)")
        }
        return nil
    }

    /// - Returns: the secret with the certificate of a domain; nil for one that the cluster makes.
    func secret(for domain: String) -> String? { choices.first { Self.isFor($0.hosts, domain) }?.secret }

    private static func isFor(_ hosts: [String], _ domain: String) -> Bool {
        let above = domain.split(separator: ".", maxSplits: 1).last.map { "*.\($0)" }
        return hosts.isEmpty || hosts.contains { $0 == domain || $0 == above }
    }
}
