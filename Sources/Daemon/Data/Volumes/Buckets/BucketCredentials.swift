// SPDX-License-Identifier: Apache-2.0
package import Model

/// What opens a bucket, as a secret of the cluster has it.
package struct BucketCredentials: Hashable, Sendable {
    /// Who asks: it goes over the wire as it is.
    package var id: String
    package var key: Secret
    /// Of credentials that end by themselves.
    package var token: Secret?

    init(id: String, key: Secret, token: Secret? = nil) {
        self.id = id
        self.key = key
        self.token = token
    }

    /// A credentials file of Amazon's tools, of which `[default]` or else the first profile counts; or key id and secret key, a line
    /// each.
    /// - Throws: `badRequest`, without a word of what is in it.
    package init(_ content: SecretBytes, of secret: ObjectKey) throws(Problem) {
        let lines = String(decoding: content.bytes, as: UTF8.self).split(whereSeparator: \.isNewline)
            .map { Self.trimmed($0) }.filter { !$0.isEmpty && !$0.hasPrefix("#") && !$0.hasPrefix(";") }
        let isFile = lines.contains { $0.hasPrefix("[") || $0.lowercased().hasPrefix("aws_") }
        let found = isFile ? Self.profile(lines) : lines
        guard (2...3).contains(found.count), found.allSatisfy({ !$0.isEmpty && Self.isPlain($0) }) else {
            throw Problem(
                .badRequest, "secret `\(secret)` does not contain bucket access keys",
                hint:
                    "store an AWS credentials file, or the key id and secret key on separate lines: hivemind secret "
                    + "set \(secret.name)"
            )
        }
        self.init(id: found[0], key: Secret(found[1]), token: found.count > 2 ? Secret(found[2]) : nil)
    }

    /// Id, key and perhaps token; fewer when one is missing.
    private static func profile(_ lines: [String]) -> [String] {
        var profiles: [(name: String, fields: [String: String])] = [("", [:])]
        for line in lines {
            if line.hasPrefix("[") {
                profiles.append((trimmed(line.dropFirst().prefix { $0 != "]" }), [:]))
            } else if let equals = line.firstIndex(of: "=") {
                let name = trimmed(line[..<equals]).lowercased()
                profiles[profiles.count - 1].fields[name] = trimmed(line[line.index(after: equals)...])
            }
        }
        let full = profiles.filter { !$0.fields.isEmpty }
        let fields = (full.first { $0.name == "default" } ?? full.first)?.fields ?? [:]
        guard let id = fields["aws_access_key_id"], let key = fields["aws_secret_access_key"] else { return [] }
        return [id, key] + (fields["aws_session_token"].map { [$0] } ?? [])
    }

    private static func trimmed(_ text: some StringProtocol) -> String {
        let start = text.drop { $0.isWhitespace }
        return String(start.reversed().drop { $0.isWhitespace }.reversed())
    }

    /// They stand in a header.
    private static func isPlain(_ text: String) -> Bool { text.utf8.allSatisfy { $0 > 32 && $0 < 127 } }
}
