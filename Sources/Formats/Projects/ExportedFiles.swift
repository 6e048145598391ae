// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model

/// Secrets and configs of services, as a Compose file declares them. What a config says is written there; what a secret says nobody is
/// told, so it is to come from a file.
struct ExportedFiles: Sendable {
    /// By the keys that the file has for them.
    private(set) var entries: [FileKind: [String: JSONValue]] = [:]
    /// What they are called here, where the key does not say it: for `x-hivemind`.
    private(set) var names: [FileKind: [String: JSONValue]] = [:]
    /// Of secrets, relative to the Compose file.
    private(set) var paths: [String] = []
    private var keys: [FileKind: [String: String]] = [:]

    /// - Parameter configs: what they say, by name; others have to be there.
    init(app: String, _ services: [ServiceSpec], configs: [String: String]) {
        for kind in FileKind.allCases {
            var all: Set<String> = []
            for service in services {
                for file in service[kind] { all.insert(file.name) }
            }
            for name in all.sorted() {
                // Compose has no config that says nothing.
                let text = kind == .config ? configs[name] ?? "" : ""
                add(name, kind, app: app, content: text.isEmpty ? nil : text)
            }
        }
    }

    func key(_ kind: FileKind, _ name: String) -> String { keys[kind]?[name] ?? name }

    private mutating func add(_ name: String, _ kind: FileKind, app: String, content: String?) {
        // A Compose file calls `shop.motd` just `motd`.
        let isOwn = name.hasPrefix("\(app).")
        var key = (isOwn ? String(name.dropFirst(app.count + 1)) : name).replacing("/", with: "-")
        if key.isEmpty || entries[kind]?[key] != nil { key = "\(key)-\(StableHash.short(name))" }
        keys[kind, default: [:]][name] = key
        var entry: [String: JSONValue] = [:]
        if let content {
            entry["content"] = .text(content)
        } else if kind == .secret {
            let path = "./secrets/\(key)"
            paths.append(path)
            entry["file"] = .text(path)
        } else {
            entry["external"] = .bool(true)
            entry["name"] = .text(name)
        }
        entries[kind, default: [:]][key] = .object(entry)
        if kind == .secret || content != nil && name != "\(app).\(key)" {
            names[kind, default: [:]][key] = .text(name)
        }
    }
}
