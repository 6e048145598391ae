// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel

/// The signs that this process runs in a container of the platform. Either of two turns on internal mode.
public enum Container {
    private static let mountedSecrets = "/run/secrets"

    /// Whether Hivemind gave this task an identity.
    public static var hasIdentity: Bool {
        environmentValue("HIVEMIND_SOCKET") != nil && environmentValue("HIVEMIND_TOKEN_FILE") != nil
    }

    /// The address of the store. It counts only together with SECRETS_DIR.
    public static var restEndpoint: String? {
        environmentValue("SECRETS_DIR") == nil ? nil : environmentValue("REST_ENDPOINT")
    }

    public static var secretsDirectory: String? { environmentValue("SECRETS_DIR") ?? (isTask ? mountedSecrets : nil) }

    /// On a host, DNS could resolve a name such as `kafka` to an unrelated server.
    public static var resolvesUsualNames: Bool { isTask || restEndpoint != nil }

    /// An identity's variables can also be set by hand, on a host.
    private static var isTask: Bool {
        hasIdentity && environmentValue("HIVEMIND_TOKEN_FILE") == mountedSecrets + "/hivemind-token"
    }

    /// The store that a container uses if nothing chooses another, and its key.
    static func store() throws -> (host: String, apiKey: String?)? {
        guard isTask || restEndpoint != nil, let secretsDirectory else { return nil }
        let names = ["hops-write", "hops-read"] + (restEndpoint == nil ? [] : ["api.key", "token.jwt"])
        let key = try names.map { "\(secretsDirectory)/\($0)" }.first(where: Files.exists).map {
            try Files.text($0).trimmed
        }
        // Without a key, the way in is a session that Hivemind authorises.
        return (restEndpoint ?? (key == nil ? "hivemind://" : "http://hops:8080"), key)
    }
}
