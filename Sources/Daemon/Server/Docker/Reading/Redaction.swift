// SPDX-License-Identifier: Apache-2.0
package import BaseText
internal import HTTPAPI

/// Compose files keep passwords in environment variables and arguments, so a read-only socket hides both.
package enum Redaction {
    /// nginx-proxy and its ACME companion route by these variables.
    private static let shown: Set<String> = [
        "VIRTUAL_HOST", "VIRTUAL_PORT", "VIRTUAL_PATH", "VIRTUAL_PROTO", "VIRTUAL_DEST", "LETSENCRYPT_HOST",
    ]

    static func command(_ words: [String], keepsProgram: Bool) -> [String] {
        let program: [String] = keepsProgram ? words.prefix(1).filter { !$0.containsBytes(" ") } : []
        return program.count == words.count ? words : program + ["<redacted>"]
    }

    /// - Parameter config: the `Config` of a container or an image.
    package static func config(_ config: JSONValue) -> JSONValue {
        var members: [String: JSONValue] = config.members
        let variables: [String] = (config["Env"]?.textList ?? []).map { variable in
            let name: String = variable.splitBytes(at: "=", omittingEmpty: false).first ?? ""
            return shown.contains(name) ? variable : "\(name)=<redacted>"
        }
        members["Env"] = .texts(variables)
        // Compose interpolates passwords into commands such as `mysqladmin ping -p…`.
        members["Healthcheck"] = config["Healthcheck"].map { .object($0.members.filter { $0.key != "Test" }) }
        return .object(members)
    }
}

extension DockerRequest {
    package var isRedacted: Bool { caller.role == .viewer }
}
