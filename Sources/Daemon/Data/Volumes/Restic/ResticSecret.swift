// SPDX-License-Identifier: Apache-2.0
internal import Model

/// What opens a repository, as a secret of the cluster has it.
struct ResticSecret: Sendable {
    /// Others would have restic run programs or read files of the node.
    private static let names: Set<String> = [
        "RESTIC_PASSWORD", "RESTIC_REST_USERNAME", "RESTIC_REST_PASSWORD", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY",
        "AWS_SESSION_TOKEN", "AWS_DEFAULT_REGION",
    ]

    private let values: [String: Secret]

    init(values: [String: Secret]) { self.values = values }

    /// The password alone; or variables as restic has them, `NAME=VALUE`, one a line.
    /// - Throws: `badRequest`, without a word of what is in it.
    init(_ content: SecretBytes, of secret: ObjectKey) throws(Problem) {
        let lines = Self.lines(content)
        var values = Self.values(content)
        if values["RESTIC_PASSWORD"] == nil, lines.count == 1 { values = ["RESTIC_PASSWORD": Secret(lines[0])] }
        guard let password = values["RESTIC_PASSWORD"], !password.text.isEmpty,
            values.values.allSatisfy({ !$0.text.utf8.contains(0) })
        else {
            let set: FixAction = FixAction(.secretSet, secret)
            throw Problem(
                .badRequest, "secret `\(secret)` does not contain a repository password",
                advice: "store only the password, or lines such as RESTIC_PASSWORD=…: \(set)")
        }
        self.values = values
    }

    private static func lines(_ content: SecretBytes) -> [String] {
        let text = String(decoding: content.bytes, as: UTF8.self)
        var lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).map(String.init)
        while lines.last == "" { lines.removeLast() }
        return lines
    }

    /// The variables of restic that a secret sets.
    static func values(_ content: SecretBytes) -> [String: Secret] {
        var values: [String: Secret] = [:]
        for line in lines(content) {
            let word = line.hasPrefix("export ") ? line.dropFirst(7) : line[...]
            // A password keeps its spaces and `#`: existing repositories were created with them.
            guard let equals = word.firstIndex(of: "="), word[..<equals].hasSuffix("_PASSWORD"),
                Self.names.contains(String(word[..<equals]))
            else {
                if let (name, value) = BucketCredentials.assignment(line), Self.names.contains(name),
                    name != "RESTIC_PASSWORD"
                {
                    values[name] = Secret(value)
                }
                continue
            }
            var value = word[word.index(after: equals)...]
            if let quote = value.first, "'\"".contains(quote), value.count > 1, value.last == quote {
                value = value.dropFirst().dropLast()
            }
            values[String(word[..<equals])] = Secret(String(value))
        }
        return values
    }

    /// The values that no message may repeat.
    var secrets: [Secret] { values.filter { $0.key != "AWS_DEFAULT_REGION" }.map(\.value) }

    /// For the program: arguments are seen by everybody.
    func variables(for place: ResticPlace) -> [String: String] {
        var variables = values.mapValues(\.text)
        var location = place.location
        // Before restic 0.17 it knows them from there alone.
        if let start = location.firstRange(of: "://"), location.hasPrefix("rest:"),
            let user = variables.removeValue(forKey: "RESTIC_REST_USERNAME")
        {
            let word = variables.removeValue(forKey: "RESTIC_REST_PASSWORD") ?? ""
            location.insert(contentsOf: "\(Self.escaped(user)):\(Self.escaped(word))@", at: start.upperBound)
        }
        variables["RESTIC_REPOSITORY"] = location
        return variables
    }

    private static func escaped(_ text: String) -> String {
        text.utf8.map { byte in
            let isPlain = (48...57).contains(byte) || (65...90).contains(byte) || (97...122).contains(byte)
            let digits = String(byte, radix: 16, uppercase: true)
            return isPlain ? String(UnicodeScalar(byte)) : "%\(digits.count < 2 ? "0" : "")\(digits)"
        }.joined()
    }
}
