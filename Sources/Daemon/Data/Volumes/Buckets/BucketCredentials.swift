// SPDX-License-Identifier: Apache-2.0
package import AWSSigning
internal import Idioms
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

    /// A credentials file of Amazon's tools, of which `[default]` or else the first profile counts; the same names as variables; the
    /// CSV file of Amazon's console; or key id and secret key, a line each.
    /// - Throws: `badRequest`, without a word of what is in it.
    package init(_ content: SecretBytes, of secret: ObjectKey?) throws(Problem) {
        var lines = String(utf8: content.bytes).split(whereSeparator: \.isNewline)
            .map { Self.trimmed($0) }.filter { !$0.isEmpty && !$0.hasPrefix("#") && !$0.hasPrefix(";") }
        if lines.count == 2, lines[0] == "Access key ID,Secret access key" {
            lines = lines[1].split(separator: ",").map(String.init)
        }
        let isFile = lines.contains {
            $0.hasPrefix("[") || Self.assignment($0)?.name.lowercased().hasPrefix("aws_") == true
        }
        let found = isFile ? Self.profile(lines) : lines.map { Self.value($0[...]) }
        guard (2...3).contains(found.count), found.allSatisfy({ !$0.isEmpty && Self.isPlain($0) }) else {
            let source: String = secret.map { "secret `\($0)`" } ?? "the file with the keys"
            var advice: Hint = "store an AWS credentials file, or the key id and secret key on separate lines"
            if let secret { advice.append(": \(FixAction(.secretSet, secret))") }
            throw Problem(.badRequest, "\(source) does not contain bucket access keys", advice: advice)
        }
        self.init(id: found[0], key: Secret(found[1]), token: found.count > 2 ? Secret(found[2]) : nil)
    }

    /// Id, key and perhaps token; fewer when one is missing.
    private static func profile(_ lines: [String]) -> [String] {
        var profiles: [(name: String, fields: [String: String])] = [("", [:])]
        for line in lines {
            if line.hasPrefix("[") {
                profiles.append((trimmed(line.dropFirst().prefix { $0 != "]" }), [:]))
            } else if let (name, value) = assignment(line), !value.isEmpty {
                profiles[profiles.count - 1].fields[name.lowercased()] = value
            }
        }
        let full = profiles.filter { !$0.fields.isEmpty }
        let fields = (full.first { $0.name == "default" } ?? full.first)?.fields ?? [:]
        guard let id = fields["aws_access_key_id"], let key = fields["aws_secret_access_key"] else { return [] }
        return [id, key] + (fields["aws_session_token"].map { [$0] } ?? [])
    }

    /// `NAME=VALUE` in an INI file, an environment file or a shell script.
    static func assignment(_ line: String) -> (name: String, value: String)? {
        guard let equals = line.firstIndex(of: "=") else { return nil }
        let name: String = trimmed(trimmed(line[..<equals]).trimmingPrefix("export "))
        return (name, value(line[line.index(after: equals)...]))
    }

    /// Without its quotes, and without a comment after it.
    private static func value(_ text: Substring) -> String {
        let text: String = trimmed(text)
        let rest: Substring.UTF8View = text.utf8.dropFirst()
        if let quote = text.utf8.first, "'\"".utf8.contains(quote), let end = rest.lastIndex(of: quote) {
            return String(utf8: rest[..<end])
        }
        return trimmed(text[..<(text.firstRange(of: " #")?.lowerBound ?? text.endIndex)])
    }

    private static func trimmed(_ text: some StringProtocol) -> String {
        // By scalars, because walking backwards over characters takes quadratic time in a run of flag emojis.
        var rest: Substring.UnicodeScalarView = String(text)[...].unicodeScalars
        while let first = rest.first, first.properties.isWhitespace || first == "\u{FEFF}" { rest = rest.dropFirst() }
        while let last = rest.last, last.properties.isWhitespace { rest = rest.dropLast() }
        return String(rest)
    }

    /// They stand in a header.
    private static func isPlain(_ text: String) -> Bool { text.utf8.allSatisfy { $0 > 32 && $0 < 127 } }
}

extension RequestSignature {
    package init(credentials: BucketCredentials, region: String, time: Timestamp) {
        let keys = S3Keys(
            accessKey: credentials.id, secretKey: credentials.key.text, sessionToken: credentials.token?.text)
        self.init(keys: keys, region: region, time: time.description)
    }

    /// The query string, encoded and sorted for signing.
    package static func query(_ fields: [Field]) -> String {
        fields.map { (percentEncoded($0.name), percentEncoded($0.value)) }.sorted { $0 < $1 }.map { "\($0)=\($1)" }
            .joined(separator: "&")
    }
}
