// SPDX-License-Identifier: Apache-2.0
package import Model

/// Limits the models and images that may be installed and deployed. A request must pass every policy of its namespace.
package struct AdmissionPolicy: Hashable, Codable, Sendable {
    /// Glob patterns. `deny` takes precedence, and an empty `allow` allows nothing.
    package struct Patterns: Hashable, Codable, Sendable {
        package var allow: [String]?
        package var deny: [String]?

        package init(allow: [String]? = nil, deny: [String]? = nil) {
            self.allow = allow
            self.deny = deny
        }
    }

    package enum Mode: String, Hashable, Codable, Sendable, CaseIterable {
        case enforce
        /// A request that breaks the policy succeeds, with a warning.
        case warn
    }

    package static let countMax: Int = 100
    package static let patternsMax: Int = 100
    package static let patternBytesMax: Int = 256

    /// Optional in a request, whose path has the name.
    package var name: String?
    /// Nil for all namespaces.
    package var namespaces: [String]?
    /// Nil for `enforce`.
    package var mode: Mode?
    /// Repositories on a hub, as OWNER/NAME.
    package var models: Patterns?
    package var hubs: Patterns?
    package var licenses: Patterns?
    package var runtimes: Patterns?
    package var images: Patterns?
    /// The hosts that images come from.
    package var registries: Patterns?
    /// The names in `Privilege`.
    package var privileges: Patterns?
    /// Images must be named with their digest.
    package var requireDigest: Bool?
    package var vulnerabilities: VulnerabilityRule?
    /// Of the installed files of one model.
    package var maxSizeBytes: Int64?
    /// For each replica.
    package var maxGpus: Int?

    package init(name: String? = nil) { self.name = name }

    package func applies(to namespace: String) -> Bool { namespaces?.contains(namespace) ?? true }

    /// The pattern rules that are set, by their keys.
    package var patterns: [(key: String, patterns: Patterns)] {
        let all: [(String, Patterns?)] = [
            ("models", models), ("hubs", hubs), ("licenses", licenses), ("runtimes", runtimes), ("images", images),
            ("registries", registries), ("privileges", privileges),
        ]
        return all.compactMap { key, patterns in patterns.map { (key, $0) } }
    }

    /// The invalid settings, by their keys in a policy file.
    package var faults: [ServedModelFault] {
        var faults: [ServedModelFault] = []
        for (key, names) in [("name", [name ?? ""]), ("namespaces", namespaces ?? [])] {
            for name in names {
                do throws(Problem) { try Validation.name(name, kind: key == "name" ? "policy" : "namespace") } catch {
                    faults.append(ServedModelFault(key, "is invalid: \(error.detail)", hint: error.hint))
                }
            }
        }
        if let namespaces, !(1...Self.patternsMax).contains(namespaces.count) {
            faults.append(
                ServedModelFault(
                    "namespaces", "must list 1 to \(Self.patternsMax) namespaces", hint: "omit it for all namespaces"))
        }
        for (key, rule) in patterns {
            if let fault = Self.fault(of: rule, key: key) { faults.append(fault) }
        }
        if (maxSizeBytes ?? 0) < 0 { faults.append(ServedModelFault("max_size", "must not be negative")) }
        if (maxGpus ?? 0) < 0 { faults.append(ServedModelFault("max_gpus", "must not be negative")) }
        if patterns.isEmpty, maxSizeBytes == nil, maxGpus == nil, requireDigest == nil, vulnerabilities == nil {
            faults.append(
                ServedModelFault(
                    "", "the policy has no rules",
                    hint: "add a rule; see `hivemind admission apply --help`"))
        }
        return faults
    }

    private static func fault(of rule: Patterns, key: String) -> ServedModelFault? {
        let all: [String] = (rule.allow ?? []) + (rule.deny ?? [])
        if rule.allow == nil, rule.deny == nil { return ServedModelFault(key, "needs `allow` or `deny`") }
        if all.count > patternsMax { return ServedModelFault(key, "has more than \(patternsMax) patterns") }
        for pattern in all {
            // `a, b` without brackets is one pattern, which would match nothing.
            guard (1...patternBytesMax).contains(pattern.utf8.count),
                pattern.utf8.allSatisfy({ (33..<127).contains($0) && $0 != UInt8(ascii: ",") })
            else {
                return ServedModelFault(
                    key, "has the invalid pattern \(Validation.shown(pattern))",
                    hint: "use at most \(patternBytesMax) ASCII characters without spaces; write a list as [one, two]")
            }
            let runtimes: [String] = ServedModelRuntime.all.map(\.name) + [ServedModelRuntime.custom]
            if key == "runtimes", !Patterns.match([pattern], runtimes) {
                return ServedModelFault(
                    key, "has the unknown runtime \(Validation.shown(pattern))",
                    hint: "use one of \(runtimes.joined(separator: ", "))")
            }
            let privileges: [String] = Privilege.allCases.map(\.rawValue)
            if key == "privileges", !Patterns.match([pattern], privileges) {
                return ServedModelFault(
                    key, "has the unknown privilege \(Validation.shown(pattern))",
                    hint: "use one of \(privileges.joined(separator: ", "))")
            }
            if key == "registries", pattern.contains("/") {
                return ServedModelFault(
                    key, "has the invalid host \(Validation.shown(pattern))",
                    hint: "use a host such as ghcr.io; the rule `images` takes repositories")
            }
        }
        return nil
    }
}

extension AdmissionPolicy.Patterns {
    /// Case is ignored, as model hubs ignore it.
    static func match(_ patterns: [String], _ names: [String]) -> Bool {
        // One by one, because a selection limits the total length of its patterns.
        patterns.contains { pattern in
            // Only an invalid pattern throws, and a policy with one is never stored.
            guard let selection = try? FileSelection(include: [pattern.lowercased()]) else { return false }
            return names.contains { selection.contains($0.lowercased()) }
        }
    }
}
