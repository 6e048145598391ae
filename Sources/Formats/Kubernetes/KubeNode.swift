// SPDX-License-Identifier: Apache-2.0
package import Compose
package import Projects

/// A value of a manifest, with the object it belongs to and the keys that lead to it.
package struct KubeNode: Sendable {
    /// `Deployment/web`
    let object: String
    /// Counts objects: two may have one name.
    let number: Int
    /// `spec.template.spec.containers[web].image`
    package let path: String
    package let value: Value

    /// What stands under a key; nil also for null, which says nothing.
    subscript(key: String) -> KubeNode? {
        guard let found = value[key], !found.isNull else { return nil }
        return KubeNode(object: object, number: number, path: path.isEmpty ? key : "\(path).\(key)", value: found)
    }

    /// Of a list; what has a name or a place is called by it.
    package var items: [KubeNode] {
        (value.list ?? []).enumerated().map { index, item in
            let name = item["mountPath"]?.text ?? item["name"]?.text ?? String(index)
            return KubeNode(object: object, number: number, path: "\(path)[\(name)]", value: item)
        }
    }

    /// Of a map, in the order of the file.
    var entries: [(key: String, node: KubeNode)] {
        (value.map?.keys ?? []).compactMap { key in self[key].map { (key, $0) } }
    }

    package var text: String? { value.text }
    var integer: Int? { value.integer }
    var port: UInt16? { integer.flatMap { UInt16(exactly: $0) } }
    var isTrue: Bool { value.bool == true }
    var texts: [String] { (value.list ?? []).compactMap(\.text) }
    var pairs: [String: String] {
        Dictionary(entries.compactMap { entry in entry.node.text.map { (entry.key, $0) } }, uniquingKeysWith: { $1 })
    }
}

/// What was said of the keys of all manifests, in their order.
package struct KubeFindings: Sendable {
    private var said: [(number: Int, finding: KeyFinding)] = []
    private var known: Set<KeyFinding> = []
    private var told: Set<String> = []
    /// Where the verdict alone does not decide it.
    private(set) var impacts: [KeyFinding: KubeImpact] = [:]

    package var list: [KeyFinding] {
        said.enumerated().sorted { one, other in
            (one.element.number, one.element.finding.line, one.offset)
                < (other.element.number, other.element.finding.line, other.offset)
        }.map(\.element.finding)
    }

    mutating func say(_ verdict: KeyFinding.Verdict, _ node: KubeNode, _ message: String, impact: KubeImpact? = nil) {
        let finding = KeyFinding(
            verdict, node.object, node.path.isEmpty ? "kind" : node.path, message, at: node.value.place)
        guard known.insert(finding).inserted else { return }
        said.append((node.number, finding))
        impacts[finding] = impact
        told.insert("\(node.number) \(node.path)")
    }

    /// There is a word on it, or on what it is a part of.
    func isTold(_ node: KubeNode) -> Bool {
        var path = node.path[...]
        while !told.contains("\(node.number) \(path)") {
            guard let end = path.lastIndex(where: { $0 == "." || $0 == "[" }) else { return false }
            path = path[..<end]
        }
        return true
    }
}
