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
                    let parts = ["tls.crt", "tls.key"].map { source[$0]?.content ?? [] }
                    let texts = parts.map { String(decoding: $0, as: UTF8.self) }
                    guard texts[0].contains("BEGIN CERTIFICATE"), texts[1].contains("PRIVATE KEY") else {
                        draft.say(
                            .refused, place,
                            "Secret `\(name)` does not contain a PEM certificate in tls.crt and its key in "
                                + "tls.key")
                        return nil
                    }
                    let secret = KubeData.name(.secret, name, "pem")
                    let content = SecretBytes(parts[0] + [UInt8(ascii: "\n")] + parts[1])
                    draft.give(
                        [ProjectPlan.GivenFile(kind: .secret, name: secret, content: content)], in: object.namespace)
                    choice.secret = secret
                } else {
                    draft.say(
                        .changed, place,
                        "the Secret is not in these files, so the cluster issues a certificate; to use your own: "
                            + "hivemind route add DOMAIN --app APP --certificate SECRET")
                }
            }
            choices.append(choice)
        }
    }

    /// - Returns: the secret with the certificate of a domain; nil for one that the cluster makes.
    func secret(for domain: String) -> String? { choices.first { Self.isFor($0.hosts, domain) }?.secret }

    private static func isFor(_ hosts: [String], _ domain: String) -> Bool {
        let above = domain.split(separator: ".", maxSplits: 1).last.map { "*.\($0)" }
        return hosts.isEmpty || hosts.contains { $0 == domain || $0 == above }
    }
}
