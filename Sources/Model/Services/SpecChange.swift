// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import FoundationEssentials

/// One thing that is different between two definitions of an app.
public struct SpecChange: Hashable, Codable, Sendable {
    public var service: String
    /// Such as `image`, `replicas`, `env TOKEN`, `port 80/tcp`, `volume /data` or `resources.memory_bytes`.
    public var field: String
    /// Nil if it is added.
    public var from: String?
    /// Nil if it is removed.
    public var to: String?

    public init(service: String, field: String, from: String?, to: String?) {
        self.service = service
        self.field = field
        self.from = from
        self.to = to
    }

    /// Nobody is shown its values unasked: they hold passwords.
    public var isOfEnvironment: Bool { field.hasPrefix(SpecFields.environment) }

    /// By service and field.
    public static func between(_ old: [ServiceSpec], _ new: [ServiceSpec]) throws -> [SpecChange] {
        var changes: [SpecChange] = []
        for name in Set(old.map(\.name)).union(new.map(\.name)).sorted() {
            let (first, second) = (old.first { $0.name == name }, new.first { $0.name == name })
            guard first != second else { continue }
            let before = try first.map(SpecFields.of) ?? [:], after = try second.map(SpecFields.of) ?? [:]
            for field in Set(before.keys).union(after.keys).sorted() where before[field] != after[field] {
                changes.append(SpecChange(service: name, field: field, from: before[field], to: after[field]))
            }
        }
        return changes
    }

    /// The same in few words, without values of the environment: `image web:1 -> web:2`, `env LEVEL, TOKEN`, `ports`.
    public static func words(from old: [ServiceSpec], to new: [ServiceSpec]) throws -> [String] {
        let changes = try between(old, new)
        var words: [String] = []
        for name in Set(changes.map(\.service)).sorted() {
            let label = old.count > 1 || new.count > 1 ? "\(name): " : ""
            guard let before = old.first(where: { $0.name == name }) else {
                words.append("service \(name) added")
                continue
            }
            guard let after = new.first(where: { $0.name == name }) else {
                words.append("service \(name) removed")
                continue
            }
            words += phrases(changes.filter { $0.service == name }, before, after).map { label + $0 }
        }
        return words
    }

    private static func phrases(_ changes: [SpecChange], _ before: ServiceSpec, _ after: ServiceSpec) -> [String] {
        var phrases: [String] = []
        if before.image != after.image {
            phrases.append("image \(before.image) -> \(after.image)")
        } else if before.imageDigest != after.imageDigest {
            // The name is the same in every release of an app that is built, so only the digest tells them apart.
            let digest = after.imageDigest?.split(separator: ":").last?.prefix(12)
            phrases.append("image \(after.image) (\(digest.map { "digest \($0)" } ?? "no digest"))")
        }
        if before.replicas != after.replicas { phrases.append("replicas \(before.replicas) -> \(after.replicas)") }
        let keys = changes.filter(\.isOfEnvironment).map { String($0.field.dropFirst(SpecFields.environment.count)) }
        if !keys.isEmpty { phrases.append("env \(keys.joined(separator: ", "))") }
        let groups = changes.filter { !$0.isOfEnvironment }.map { change in
            let word = String(change.field.prefix { $0 != " " && $0 != "." })
            return SpecFields.plurals[word] ?? word
        }
        for group in Set(groups).subtracting(["image", "image_digest", "image_owner", "replicas"]).sorted() {
            phrases.append(group)
        }
        return phrases
    }
}

/// What a spec says, field by field, as text. Made from its JSON, so that a field that comes later is seen without a word
/// here.
private enum SpecFields {
    static let environment = "env "
    static let plurals = [
        "port": "ports", "volume": "volumes", "label": "labels", "container": "containers", "route": "routes",
    ]

    static func of(_ spec: ServiceSpec) throws -> [String: String] {
        var fields: [String: String] = [:]
        // These are listed below, so that the values of environment variables stay hidden. They can also be long.
        var rest = spec
        (rest.environment, rest.labels, rest.ports, rest.mounts) = ([:], [:], [], [])
        rest.pod?.containers = nil
        guard case .object(var top) = try JSONDecoder().decode(JSONValue.self, from: try JSON.encode(rest)) else {
            return fields
        }
        for key in ["name", "environment", "labels", "ports", "mounts", "automation", "routes"] { top[key] = nil }
        // They follow from the digest.
        top["image_architectures"] = nil
        if case .object(var options)? = top["options"] {
            for key in ["post_start_hooks", "pre_stop_hooks"] { options[key] = nil }
            top["options"] = .object(options)
        }
        try addAutomation(of: spec, to: &fields)
        for route in spec.routes ?? [] {
            let field: String = "route \(route.address)"
            fields[field] = spec.name
            guard case .object(let members) = try JSONDecoder().decode(JSONValue.self, from: JSON.encode(route.spec))
            else { continue }
            for (key, member) in members where key != "app" && key != "service" {
                add(member, "\(field) \(key)", to: &fields)
            }
        }
        add(.object(top), "", to: &fields)
        for (key, value) in spec.environment { fields[environment + key] = value }
        for (key, value) in spec.labels { fields["label \(key)"] = value }
        for port in spec.ports {
            let field = "port \(port.containerPort)/\(port.protocol.rawValue)"
            let text = port.description + (port.mode == .host ? " of its node" : "")
            fields[field] = [fields[field], text].compactMap { $0 }.joined(separator: ", ")
        }
        for mount in spec.mounts {
            let source =
                switch mount.source {
                case .volume(let name): name
                case .bind(let path): path
                case .nfs(let export): "nfs \(export)"
                case .emptyDirectory(let directory): directory.description
                case .tmpfs(let size): "memory\(size.map { " of \($0) bytes" } ?? "")"
                }
            let part = (mount.subPath ?? mount.subPathExpression).map { ", subpath \($0)" } ?? ""
            var flags: [String] = mount.flags ?? []
            if let propagation = mount.propagation { flags.append(propagation.rawValue) }
            if mount.noCopy == true { flags.append("nocopy") }
            fields["volume \(mount.target)\(mount.container.map { " of \($0)" } ?? "")"] =
                source + part + (mount.readOnly ? ", read only" : "") + flags.map { ", \($0)" }.joined()
        }
        for other in spec.otherContainers {
            let name = other.spec.name
            fields["container \(name)"] = other.role.rawValue
            for (key, value) in try of(other.spec) {
                fields[key.hasPrefix(environment) ? "\(key) of \(name)" : "container \(name) \(key)"] = value
            }
        }
        if spec.otherContainers.count > 1 { fields["container order"] = spec.containerNames.joined(separator: ", ") }
        return fields
    }

    /// Gives each declaration and hook its own fields, and lists its variables so that their values stay hidden.
    private static func addAutomation(of spec: ServiceSpec, to fields: inout [String: String]) throws {
        var parts: [(name: String, value: any Encodable, variables: [String: String]?)] = []
        for item in spec.automation?.schedules ?? [] { parts.append(("schedule \(item.name)", item, item.environment)) }
        for item in spec.automation?.backups ?? [] {
            parts.append(("backup \(item.mount) to \(item.rule.directory)", item.rule, nil))
        }
        for item in spec.automation?.standbys ?? [] { parts.append(("standby \(item.mount)", item, nil)) }
        for path in spec.automation?.noClusterBackup ?? [] { fields["cluster backup \(path)"] = "off" }
        fields["auto_update"] = spec.automation?.autoUpdate
        if let rule = spec.automation?.autoscale { parts.append(("autoscale", rule, nil)) }
        for (key, hooks) in [("post_start", spec.options?.postStartHooks), ("pre_stop", spec.options?.preStopHooks)] {
            for (index, hook) in (hooks ?? []).enumerated() {
                parts.append(("\(key) \(index + 1)", hook, hook.environment))
            }
        }
        for (name, value, variables) in parts {
            let tree: JSONValue = try JSONDecoder().decode(JSONValue.self, from: try JSON.encode(value))
            guard case .object(let members) = tree else { continue }
            for (key, member) in members where !["name", "mount", "directory", "environment"].contains(key) {
                add(member, "\(name) \(key)", to: &fields)
            }
            for (key, text) in variables ?? [:] { fields["\(environment)\(key) of \(name)"] = text }
        }
    }

    private static func add(_ tree: JSONValue, _ path: String, to fields: inout [String: String]) {
        switch tree {
        case .object(let members):
            for (key, value) in members { add(value, path.isEmpty ? key : "\(path).\(key)", to: &fields) }
        case .array(let items):
            let texts = items.map { item in
                var inner: [String: String] = [:]
                add(item, "", to: &inner)
                return inner.sorted { $0.key < $1.key }.map { $0.key.isEmpty ? $0.value : "\($0.key) \($0.value)" }
                    .joined(separator: ", ")
            }
            if !texts.isEmpty { fields[path] = texts.joined(separator: " ") }
        case .text(let text): fields[path] = text
        case .bool(let flag): fields[path] = flag ? "yes" : "no"
        case .integer, .unsigned, .real: fields[path] = tree.jsonText
        case .null: break
        }
    }
}
