// SPDX-License-Identifier: Apache-2.0
package import Model

/// The secrets and configs that the cluster has, for references to objects that the manifests do not define.
///
/// A key of a Secret or ConfigMap is stored as `NAME.KEY`, so the names show which keys an object has. No secret's value is needed.
package struct KubeExisting: Sendable {
    package struct Reference: Hashable, Sendable {
        package var kind: FileKind
        package var namespace: String?
        package var name: String
    }

    /// Names by namespace. Nil is the namespace of objects that specify none.
    package var secrets: [String?: Set<String>] = [:]
    /// Contents by namespace and name.
    package var configs: [String?: [String: String]] = [:]

    package init() {}

    /// Whether a stored secret or config can be a key of this Secret or ConfigMap.
    package static func isKey(_ stored: String, _ kind: FileKind, of object: String) -> Bool {
        stored.hasPrefix("\(object).") || isShortened(stored, kind) && "\(object).".hasPrefix(stored.dropLast(9))
    }

    /// `KubeData.name` ends a name that is too long with a hash.
    private static func isShortened(_ stored: String, _ kind: FileKind) -> Bool {
        let hash: Int = stored.reversed().prefix { $0.isHexDigit }.count
        return stored.utf8.count == KubeData.nameBytesMax(kind) && (5...8).contains(hash)
            && stored.dropLast(hash).hasSuffix("-")
    }

    func source(_ reference: Reference) -> KubeData.Source? {
        let object: String = reference.name
        func entry(_ kind: FileKind, _ name: String, _ content: [UInt8]?) -> KubeData.Entry {
            KubeData.Entry(key: String(name.dropFirst(object.count + 1)), content: content, kind: kind, name: name)
        }
        var all: [KubeData.Entry] = (configs[reference.namespace] ?? [:])
            .filter { Self.isKey($0.key, .config, of: object) }.map { entry(.config, $0.key, Array($0.value.utf8)) }
        if reference.kind == .secret {
            // The empty values of a Secret are stored as configs. Other configs show that a ConfigMap has this name.
            if all.contains(where: { $0.content?.isEmpty == false }) { all = [] }
            all += (secrets[reference.namespace] ?? []).filter { Self.isKey($0, .secret, of: object) }
                .map { entry(.secret, $0, nil) }
            // The import adds this key for routes.
            if all.contains(where: { $0.key == "tls.crt" }) { all.removeAll { $0.key == "pem" } }
        }
        guard !all.isEmpty else { return nil }
        all.sort { $0.name < $1.name }
        return KubeData.Source(
            object: object, entries: all.filter { !Self.isShortened($0.name, $0.kind) },
            shortened: all.filter { Self.isShortened($0.name, $0.kind) }, isInCluster: true)
    }
}
