// SPDX-License-Identifier: Apache-2.0
package import BaseText
internal import HTTPAPI

/// Compose files keep passwords in environment variables and arguments, so a read-only socket hides both.
package enum Redaction {
    /// Lists further variables that a viewer may read, for a proxy with its own template.
    private static let label: String = "hivemind.visible-env"
    /// nginx-proxy and its ACME companion act on a container that has one of these variables.
    private static let hosts: Set<String> = [
        "VIRTUAL_HOST", "VIRTUAL_HOST_MULTIPORTS", "LETSENCRYPT_HOST", "ACME_HOST",
    ]
    /// Everything else that they read from such a container, except credentials and hooks. A proxy takes a hidden value
    /// for "no restriction", so it must see all settings of a host that it can see.
    private static let settings: Set<String> = [
        "VIRTUAL_PORT", "VIRTUAL_PATH", "VIRTUAL_PROTO", "VIRTUAL_DEST", "VIRTUAL_ROOT", "NETWORK_ACCESS",
        "HTTPS_METHOD", "HSTS", "SSL_POLICY", "CERT_NAME", "SERVER_TOKENS", "ENABLE_HTTP_ON_MISSING_CERT",
        "EXTERNAL_HTTP_PORT", "EXTERNAL_HTTPS_PORT", "ACME_HTTP_CHALLENGE_LOCATION", "ACME_CA_URI", "ACME_CERT_PROFILE",
        "ACME_CHALLENGE", "ACME_EMAIL", "ACME_KEYSIZE", "ACME_OCSP", "ACME_PREFERRED_CHAIN", "ACME_RENEW_AFTER",
        "ACME_RENEW_PRIVATE_KEYS", "ACME_RESTART_CONTAINER", "ACME_SINGLE_DOMAIN_CERTS", "LETSENCRYPT_EMAIL",
        "LETSENCRYPT_KEYSIZE", "LETSENCRYPT_RESTART_CONTAINER", "LETSENCRYPT_SINGLE_DOMAIN_CERTS", "LETSENCRYPT_TEST",
    ]

    static func command(_ words: [String], keepsProgram: Bool) -> [String] {
        let program: [String] = keepsProgram ? words.prefix(1).filter { !$0.containsBytes(" ") } : []
        return program.count == words.count ? words : program + ["<redacted>"]
    }

    /// - Parameter config: the `Config` of a container or an image.
    package static func config(_ config: JSONValue) -> JSONValue {
        var members: [String: JSONValue] = config.members
        let variables: [String] = config["Env"]?.textList ?? []
        let names: [String] = variables.map { $0.halves(at: "=").0 }
        let listed: String = config["Labels"]?[label]?.text ?? ""
        var shown: Set<String> = Set(listed.splitBytes(at: ",").flatMap { $0.splitBytes(at: " ") })
        // Without a host, a name such as SERVER_TOKENS means something else, and may hold a secret.
        shown.formUnion(hosts.isDisjoint(with: names) ? settings.filter { $0.hasPrefix("VIRTUAL_") } : settings)
        shown.formUnion(hosts)
        members["Env"] = .texts(zip(names, variables).map { shown.contains($0) ? $1 : "\($0)=<redacted>" })
        // Compose interpolates passwords into commands such as `mysqladmin ping -p…`.
        members["Healthcheck"] = config["Healthcheck"].map { .object($0.members.filter { $0.key != "Test" }) }
        return .object(members)
    }
}

extension DockerRequest {
    package var isRedacted: Bool { caller.role == .viewer }
}
