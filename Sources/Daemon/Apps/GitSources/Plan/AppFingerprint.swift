// SPDX-License-Identifier: Apache-2.0
package import Model

/// Hashes of an app's settings. Comparing two finds drift without a checkout, and without storing the values.
package struct AppFingerprint: Hashable, Codable, Sendable {
    /// A larger service is compared as a whole, so that the fingerprint fits into a record.
    private static let namesBytesMax: Int = 5_000

    private var services: [String: [String: String]] = [:]
    private var objects: [String: String]
    /// By service: prefixes of the fields that autoscaling and automatic updates change.
    private var automatic: [String: [String]]

    /// - Parameter objects: the content of the app's routes and configs, by a name such as "route a.example".
    package init(_ specs: [ServiceSpec], objects: [String: String], automatic: [String: [String]]) throws {
        self.objects = objects.mapValues(StableHash.short)
        self.automatic = automatic
        for var spec in specs {
            // A rotated secret is not drift.
            spec.setVersions { _, _ in nil }
            spec.forgetAutomaticUpdates()
            var fields: [String: String] = [:]
            let changes: [SpecChange] = try SpecChange.between([], [spec])
            let isLarge: Bool = changes.reduce(0) { $0 + $1.field.utf8.count } > Self.namesBytesMax
            for change in changes {
                let name: String = isLarge && change.field.contains(" ") ? "settings" : change.field
                fields[name] = StableHash.short("\(fields[name] ?? "")\(change.field)=\(change.to ?? "")")
            }
            services[spec.name] = fields
        }
    }

    /// Objects that were added are not drift, because a deploy would keep them.
    package func drift(from old: AppFingerprint) -> [String] {
        var lines: [String] = []
        for name in Set(services.keys).union(old.services.keys).sorted() {
            guard let before = old.services[name], let after = services[name] else {
                lines.append("service \(name) was \(services[name] == nil ? "removed" : "added")")
                continue
            }
            // A deploy of a lone Dockerfile keeps all settings but the image.
            func has(_ label: String) -> Bool { before.keys.contains { $0.hasSuffix(label) } }
            let isLone: Bool = has(ServiceSpec.publishExposedLabel) && !has(ServiceSpec.ownFileLabel)
            let changed: [String] = Set(before.keys).union(after.keys).sorted().filter { field in
                before[field] != after[field] && !(automatic[name] ?? []).contains { field.hasPrefix($0) }
                    && (!isLone || field.hasPrefix("image"))
            }
            if !changed.isEmpty { lines.append("service \(name): \(changed.joined(separator: ", ")) changed") }
        }
        for name in old.objects.keys.sorted() where objects[name] != old.objects[name] {
            lines.append("\(name) was \(objects[name] == nil ? "deleted" : "changed")")
        }
        return lines
    }
}
