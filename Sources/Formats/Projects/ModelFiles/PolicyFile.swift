// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import Admission
internal import BaseText
internal import Compose
internal import Model
internal import Parse

/// Reads admission policies from YAML or JSON, one per document.
package struct PolicyFile {
    private static let keys: [String] = [
        "name", "namespaces", "models", "hubs", "licenses", "runtimes", "images", "max_size", "max_gpus", "mode",
        "registries", "privileges", "require_digest", "vulnerabilities",
    ]

    private var faults: [ModelServeFile.Fault] = []

    /// - Throws: a usage error with the line of every fault.
    package static func read(_ bytes: [UInt8], file: String) throws(CLIError) -> [AdmissionPolicy] {
        let documents: [Value]
        do throws(ComposeError) { documents = try PlainDocuments.read(bytes, file: file).filter { !$0.isNull } } catch {
            throw CLIError.faults(error)
        }
        guard !documents.isEmpty else {
            throw .usage("\(file):1: the file defines no policy", hint: "see `hivemind admission apply --help`")
        }
        var reader: PolicyFile = PolicyFile()
        var policies: [AdmissionPolicy] = []
        for document in documents {
            let policy: AdmissionPolicy = reader.policy(document)
            if let name = policy.name, policies.contains(where: { $0.name == name }) {
                reader.refuse("name", "is used by an earlier policy in this file", document["name"] ?? document)
            }
            policies.append(policy)
        }
        guard !reader.faults.isEmpty else { return policies }
        let lines: [String] = reader.faults.map(\.text)
        throw .usage(
            lines.joined(separator: "\n"), hint: reader.faults.compactMap(\.what.hint).first ?? "nothing was changed")
    }

    private mutating func refuse(_ key: String, _ message: String, _ value: Value, hint: String? = nil) {
        faults.append(.init(place: value.place, what: ServedModelFault(key, message, hint: hint)))
    }

    private mutating func refuseUnknown(_ key: String, among keys: [String], _ value: Value) {
        let nearest: String? = Suggestion.nearest(to: key, among: keys)
        refuse(
            key, "is not a valid key", value,
            hint: nearest.map { "did you mean `\($0)`?" } ?? "use one of: \(keys.joined(separator: ", "))")
    }

    private mutating func policy(_ document: Value) -> AdmissionPolicy {
        var policy: AdmissionPolicy = AdmissionPolicy()
        guard let map = document.map else {
            refuse("", "a policy must be a map", document, hint: "see `hivemind admission apply --help`")
            return policy
        }
        let faultsBefore: Int = faults.count
        for (key, value) in map.entries {
            switch key {
            case "name": policy.name = text(key, value)
            case "namespaces": policy.namespaces = texts(key, value)
            case "models": policy.models = patterns(key, value)
            case "hubs": policy.hubs = patterns(key, value)
            case "licenses": policy.licenses = patterns(key, value)
            case "runtimes": policy.runtimes = patterns(key, value)
            case "images": policy.images = patterns(key, value)
            case "registries": policy.registries = patterns(key, value)
            case "privileges": policy.privileges = patterns(key, value)
            case "mode": policy.mode = choice(key, value)
            case "require_digest": policy.requireDigest = flag(key, value)
            case "vulnerabilities": policy.vulnerabilities = vulnerabilities(value)
            // The second is the name in the output of `admission info -o yaml`.
            case "max_size", "max_size_bytes": policy.maxSizeBytes = size(key, value)
            case "max_gpus":
                policy.maxGpus = value.integer ?? value.text.flatMap { Int($0) }
                if policy.maxGpus == nil { refuse(key, "must be an integer", value) }
            default: refuseUnknown(key, among: Self.keys, value)
            }
        }
        if document["name"] == nil { refuse("name", "is required", document) }
        guard faults.count == faultsBefore else { return policy }
        for fault in policy.faults { faults.append(.init(place: (document[fault.key] ?? document).place, what: fault)) }
        return policy
    }

    private mutating func patterns(_ key: String, _ value: Value) -> AdmissionPolicy.Patterns? {
        guard let map = value.map else {
            refuse(key, "must be a map with `allow` or `deny`", value, hint: "write \(key): {allow: [one, two]}")
            return nil
        }
        var patterns: AdmissionPolicy.Patterns = AdmissionPolicy.Patterns()
        for (name, value) in map.entries {
            switch name {
            case "allow": patterns.allow = texts("\(key).allow", value)
            case "deny": patterns.deny = texts("\(key).deny", value)
            default: refuseUnknown(name, among: ["allow", "deny"], value)
            }
        }
        return patterns
    }

    private mutating func vulnerabilities(_ value: Value) -> VulnerabilityRule? {
        var rule: VulnerabilityRule = VulnerabilityRule(failOn: .high)
        let faultsBefore: Int = faults.count
        for (name, value) in value.map?.entries ?? [] {
            let key: String = "vulnerabilities.\(name)"
            switch name {
            case "fail_on": rule.failOn = choice(key, value) ?? .high
            case "ignore_unfixed": rule.ignoreUnfixed = flag(key, value)
            case "unscanned": rule.unscanned = choice(key, value)
            default: refuseUnknown(name, among: ["fail_on", "ignore_unfixed", "unscanned"], value)
            }
        }
        if value["fail_on"] == nil, faults.count == faultsBefore {
            refuse(
                "vulnerabilities", "must be a map with `fail_on`", value, hint: "write vulnerabilities: {fail_on: high}"
            )
        }
        return rule
    }

    private mutating func choice<Choice: RawRepresentable<String> & CaseIterable>(_ key: String, _ value: Value)
        -> Choice?
    {
        if let found = Choice(rawValue: (value.text ?? "").lowercased()) { return found }
        refuse(key, "must be one of \(Choice.allCases.map { $0.rawValue }.joined(separator: ", "))", value)
        return nil
    }

    private mutating func flag(_ key: String, _ value: Value) -> Bool? {
        if let flag = value.bool ?? value.text.flatMap({ Bool($0) }) { return flag }
        refuse(key, "must be true or false", value)
        return nil
    }

    /// A single string counts as a list of one. A missing value is an error, since it could mean all or nothing.
    private mutating func texts(_ key: String, _ value: Value) -> [String] {
        guard value.list != nil || value.text != nil else {
            refuse(key, "must be a list", value, hint: "write [one, two], or [] for an empty list")
            return []
        }
        return (value.list ?? [value]).compactMap { text(key, $0) }
    }

    private mutating func text(_ key: String, _ value: Value) -> String? {
        if let text = value.text ?? value.integer.map({ String($0) }) { return text }
        refuse(key, "must be a string", value, hint: "put the value in quotes")
        return nil
    }

    private mutating func size(_ key: String, _ value: Value) -> Int64? {
        let text: String = value.text ?? value.integer.map { String($0) } ?? ""
        do throws(CLIError) { return try SizeParser.bytes(text.filter { $0 != " " }, flag: "value") } catch {
            refuse(key, "must be a size", value, hint: error.hint)
            return nil
        }
    }
}
