// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Projects

/// What comes together while manifests are gone through.
package struct KubeDraft: Sendable {
    /// A secret that no file has: it must be there already.
    package struct Need: Hashable, Codable, Sendable {
        package var namespace: String?
        package var name: String
    }

    package var data = KubeData()
    package var findings = KubeFindings()
    var level: FeatureLevel = .newest
    var isRelease: Bool = false
    var existing: KubeExisting = KubeExisting()
    /// The Secrets and ConfigMaps that are used, and that the files do not define.
    private(set) var references: Set<KubeExisting.Reference> = []
    var addresses = KubeAddresses()
    /// Secrets of hooks. An upgrade may keep their old content, so it must not be copied anywhere.
    var hookSecrets: Set<String> = []
    /// The pairs of peer and port that the rules of all network policies expand to.
    var policyPairs: Int = 0
    package private(set) var files: [KubePlan.File] = []
    package private(set) var needs: Set<Need> = []
    private var made: [(namespace: String?, name: String, text: String)] = []

    mutating func say(_ verdict: KeyFinding.Verdict, _ node: KubeNode, _ message: String) {
        findings.say(verdict, node, message)
    }

    mutating func refuse(_ node: KubeNode, _ message: String) { findings.say(.refused, node, message) }

    mutating func refuse(_ node: KubeNode, for problem: Problem) {
        refuse(node, problem.detail + (problem.hint.map { " (\($0))" } ?? ""))
    }

    /// A difference that can break an app.
    mutating func warn(_ node: KubeNode, _ message: String) { findings.say(.changed, node, message, impact: .breaking) }

    /// A difference that needs no action.
    mutating func note(_ node: KubeNode, _ message: String) { findings.say(.changed, node, message, impact: .routine) }

    /// - Parameter node: the object that the service is of.
    mutating func correct(_ spec: inout ServiceSpec, of node: KubeNode, in namespace: String?) {
        for (from, into) in addresses.correct(&spec, in: namespace) {
            say(
                .changed, node["metadata"]?["name"] ?? node,
                "`\(from)` is rewritten to `\(into)`, the port that the container listens on")
        }
    }

    /// A secret that is made of others, for a variable.
    package mutating func make(_ name: String, _ text: String, in namespace: String?) {
        made.append((namespace, name, text))
    }

    /// Those that were made, with the ports at which containers listen.
    mutating func giveMade() {
        for (namespace, name, text) in made {
            let content = SecretBytes(Array(addresses.corrected(text, in: namespace).utf8))
            give([ProjectPlan.GivenFile(kind: .secret, name: name, content: content)], in: namespace)
        }
    }

    mutating func give(_ given: [ProjectPlan.GivenFile], in namespace: String?) {
        files += given.map { KubePlan.File(namespace: namespace, file: $0) }
    }

    mutating func need(_ kind: FileKind, _ name: String, in namespace: String?, _ node: KubeNode) {
        needs.insert(Need(namespace: namespace, name: name))
        say(.changed, node, "\(kind.rawValue) `\(name)` is not in these files, so it must already exist in the cluster")
    }

    /// A Secret or ConfigMap of the files, or else of the cluster.
    mutating func source(_ kind: FileKind, _ name: String, in namespace: String?) -> KubeData.Source? {
        if let own = data.find(kind, name, in: namespace) { return own }
        let reference = KubeExisting.Reference(kind: kind, namespace: namespace, name: name)
        references.insert(reference)
        return existing.source(reference)
    }

    /// All keys, for a reference that names none.
    mutating func entries(of source: KubeData.Source, _ reference: KubeNode) -> [KubeData.Entry] {
        if let entry = source.shortened.first {
            say(
                .refused, reference,
                "the key of `\(entry.name)` is unknown, because its name was shortened; use a shorter name, refer to "
                    + "each key, or include `\(source.object)` in the import")
        } else if source.isInCluster {
            let keys: String = source.entries.map(\.key).joined(separator: ", ")
            say(.changed, reference, "uses the keys that `\(source.object)` has in the cluster now: \(keys)")
        }
        return source.entries
    }

    /// A reference that leads nowhere.
    package mutating func missing(_ reference: KubeNode, _ kind: FileKind, _ name: String) {
        if reference["optional"]?.isTrue == true {
            return say(.honoured, reference, "not found, but optional")
        }
        if kind == .config, name.hasPrefix("kube-root-ca.crt") {
            return warn(reference, "the certificate is missing, because there is no Kubernetes API")
        }
        let what = kind == .secret ? "Secret" : "ConfigMap"
        say(
            .refused, reference,
            "\(what) `\(name)` is not in these files or in the cluster; include it in the import, or create each key "
                + "first: hivemind \(kind.rawValue) set NAME.KEY")
    }
}
