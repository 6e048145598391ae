// SPDX-License-Identifier: Apache-2.0
internal import Compose
package import Model
package import Projects

/// What the ConfigMaps and Secrets of the files hold. Each key is a config or secret here, called `NAME.KEY`.
package struct KubeData: Sendable {
    struct Entry: Sendable {
        var key: String
        /// Nil for a secret of the cluster.
        var content: [UInt8]?
        /// What keeps it: a config is text, a secret is not empty.
        var kind: FileKind
        var name: String
    }

    package struct Source: Sendable {
        var object: String
        var entries: [Entry]
        /// Stored keys whose names were shortened, so that only a reference to the key finds them.
        var shortened: [Entry] = []
        var isInCluster: Bool = false

        subscript(key: String) -> Entry? {
            entries.first { $0.key == key } ?? shortened.first { $0.name == KubeData.name($0.kind, object, key) }
        }
    }

    private struct Key: Hashable {
        var kind: FileKind
        var namespace: String?
        var name: String
    }

    private var sources: [Key: Source] = [:]
    /// The Docker config files of pull secrets, by the name of the Secret.
    private(set) var pullSecrets: [String: SecretBytes] = [:]

    package func find(_ kind: FileKind, _ name: String, in namespace: String?) -> Source? {
        sources[Key(kind: kind, namespace: namespace, name: name)]
    }

    /// - Returns: what is to be written of it.
    package mutating func add(_ object: KubeObject, _ findings: inout KubeFindings) -> [ProjectPlan.GivenFile] {
        let kind: FileKind = object.kind == "Secret" ? .secret : .config
        let type = object.node["type"]?.text ?? ""
        if type == "kubernetes.io/service-account-token" || type == "bootstrap.kubernetes.io/token" {
            findings.say(.ignored, object.node, "the token is not needed, because there is no Kubernetes API")
            return []
        }
        var contents: [String: [UInt8]] = [:]
        for (section, isBase64) in [
            ("data", kind == .secret), ("binaryData", true), ("stringData", false),
        ] {
            for (key, node) in object.node[section]?.entries ?? [] {
                guard let text = node.text else { continue }
                guard isBase64 else {
                    contents[key] = Array(text.utf8)
                    continue
                }
                guard let bytes = SecretBytes(base64: Secret(String(text.filter { !$0.isWhitespace }))) else {
                    findings.say(
                        .refused, node,
                        "invalid Base64; put plain text under \(kind == .secret ? "stringData" : "data")")
                    continue
                }
                contents[key] = bytes.bytes
            }
        }
        if type.hasPrefix("kubernetes.io/docker") {
            pullSecrets[object.name] = contents[".dockerconfigjson"].map { SecretBytes($0) }
            findings.say(
                .changed, object.node,
                "logins apply to the whole namespace, so this one is saved only if an image of these files needs it; "
                    + "to save it yourself: hivemind registry login REGISTRY")
            return []
        }
        let entries = contents.sorted { $0.key < $1.key }.map { key, content in
            let isText = !content.contains(0) && String(validating: content, as: UTF8.self) != nil
            let stored: FileKind =
                content.isEmpty ? .config : kind == .secret || !isText ? .secret : .config
            return Entry(key: key, content: content, kind: stored, name: Self.name(stored, object.name, key))
        }
        let source = Source(object: object.name, entries: entries)
        sources[Key(kind: kind, namespace: object.namespace, name: object.name)] = source
        let files: [ProjectPlan.GivenFile] = entries.compactMap { entry in
            let content: [UInt8] = entry.content ?? []
            let most = entry.kind == .secret ? Validation.secretBytesMax : Validation.configBytesMax
            guard content.count <= most else {
                findings.say(
                    .refused, object.node,
                    "`\(entry.key)` is larger than \(most >> 10) KiB; store it in a volume instead")
                return nil
            }
            return ProjectPlan.GivenFile(kind: entry.kind, name: entry.name, content: SecretBytes(content))
        }
        // An Ingress of a later import cannot join the two keys, because it cannot read them.
        guard type == "kubernetes.io/tls", source["pem"] == nil, let joined = KubeCertificates.joined(source) else {
            return files
        }
        return files + [joined]
    }

    static func nameBytesMax(_ kind: FileKind) -> Int { kind == .secret ? 64 : 200 }

    /// The same for every import, also where the object is not in the files.
    package static func name(_ kind: FileKind, _ object: String, _ key: String) -> String {
        let name = "\(object).\(key)"
        let most = nameBytesMax(kind)
        guard name.utf8.count > most else { return name }
        let tail = "-\(StableHash.short(name))"
        return name.prefix(most - tail.count) + tail
    }
}
