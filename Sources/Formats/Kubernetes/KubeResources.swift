// SPDX-License-Identifier: Apache-2.0
package import BaseText
package import Compose
internal import Model
internal import Projects
internal import ResourceAPI

/// Sorts out the CRDs among manifests, and the objects of the kinds that they or the cluster define.
package struct KubeResources: Sendable {
    private(set) var definitions: [ResourceManifest] = []
    private(set) var resources: [ResourceManifest] = []
    /// All other documents.
    private(set) var others: [Value] = []

    /// These belong to the cluster that an export came from.
    private static let foreignMetadata: [String] = ["uid", "resourceVersion", "ownerReferences", "finalizers"]

    /// Whether the cluster's definitions can change what the documents become.
    package static func needsDefinitions(_ documents: [Value]) -> Bool {
        flattened(documents).contains { document in
            guard let kind = document["kind"]?.text, kind != DefinitionDraft.crdKind else { return false }
            let group: Substring = (document["apiVersion"]?.text ?? "").prefix { $0 != "/" }
            return !isBuiltIn(kind) || (group.contains(".") && !group.hasSuffix(".k8s.io"))
        }
    }

    /// The documents, with the items of a list in its place.
    package static func flattened(_ documents: [Value]) -> [Value] {
        documents.flatMap { (document: Value) -> [Value] in
            guard document["kind"]?.text?.hasSuffix("List") ?? true, let items = document["items"]?.list else {
                return [document]
            }
            return flattened(items)
        }
    }

    /// - Parameter defined: the kinds that the cluster has.
    init(_ documents: [Value], defined: [ResourceDefinition], standard: String, _ findings: inout KubeFindings) {
        let all: [Value] = Self.flattened(documents)
        var drafts: [DefinitionDraft] = []
        var rest: [Value] = []
        for document in all {
            guard document["kind"]?.text == DefinitionDraft.crdKind, !Self.isSkippedHook(document) else {
                rest.append(document)
                continue
            }
            let node: KubeNode = Self.node(document)
            do throws(Problem) {
                let manifest: ResourceManifest = try ResourceManifest(JSONValue(document))
                let draft: DefinitionDraft = try DefinitionDraft(manifest.document)
                drafts.append(draft)
                definitions.append(manifest)
                findings.say(
                    .changed, node,
                    "resources of this kind are stored, but only an operator for Hivemind's API acts on them")
                for warning in draft.definition.warnings { findings.say(.changed, node, warning) }
            } catch { findings.say(.refused, node, error.detail) }
        }
        for document in rest {
            let kind: String = document["kind"]?.text ?? ""
            let name: String = ResourceNames.qualified(kind: kind, apiVersion: document["apiVersion"]?.text ?? "")
            func isOwn(_ definition: ResourceDefinition) -> Bool {
                definition.group.map { name == "\(definition.kind).\($0)" }
                    ?? (name == definition.kind && !Self.isBuiltIn(kind))
            }
            let draft: DefinitionDraft? = drafts.last { isOwn($0.definition) }
            guard let definition = draft?.definition ?? defined.first(where: isOwn), !Self.isSkippedHook(document)
            else {
                others.append(document)
                continue
            }
            let node: KubeNode = Self.node(document)
            do throws(Problem) {
                var manifest: ResourceManifest = try ResourceManifest(Self.portable(node, &findings))
                if let draft { try manifest.check(against: draft) }
                let given: String = manifest.namespace ?? standard
                manifest.namespace = definition.scope == .cluster || given == standard ? nil : ObjectName.make(given)
                manifest.document = manifest.document.patched(by: ["metadata": ["namespace": .null]])
                resources.append(manifest)
                findings.say(.honoured, node, "stored as a custom resource")
            } catch { findings.say(.refused, node, error.detail) }
        }
    }

    private static func isBuiltIn(_ kind: String) -> Bool {
        KubeObject.known.contains(kind) || KubeObject.others[kind] != nil
    }

    private static func node(_ document: Value) -> KubeNode {
        let name: String = document["metadata"]?["name"]?.text ?? ""
        return KubeNode(object: "\(document["kind"]?.text ?? "")/\(name)", number: 0, path: "", value: document)
    }

    /// A Helm hook that runs neither on install nor on upgrade.
    private static func isSkippedHook(_ document: Value) -> Bool {
        guard let events = document["metadata"]?["annotations"]?["helm.sh/hook"]?.text else { return false }
        return !events.contains("install") && !events.contains("upgrade")
    }

    private static func portable(_ node: KubeNode, _ findings: inout KubeFindings) -> JSONValue {
        var removed: [String: JSONValue] = [:]
        for key in foreignMetadata {
            guard let field = node["metadata"]?[key] else { continue }
            removed[key] = JSONValue.null
            findings.say(.ignored, field, "applies only to the Kubernetes cluster that the file came from")
        }
        if let status = node["status"] { findings.say(.ignored, status, "only an operator writes the status") }
        if let hook = node["metadata"]?["annotations"]?["helm.sh/hook"] {
            findings.say(.changed, hook, "created with the other objects on every import, not as a hook")
        }
        return JSONValue(node.value).patched(by: ["status": .null, "metadata": .object(removed)])
    }
}

extension JSONValue {
    /// Infinity and NaN, which JSON lacks, become strings.
    package init(_ value: Compose.Value) {
        switch value.content {
        case .null: self = .null
        case .bool(let flag): self = .bool(flag)
        case .integer(let number): self = .integer(Int64(number))
        case .number(let number): self = number.isFinite ? .real(number) : .text(String(number))
        case .text(let text), .plain(let text): self = .text(text)
        case .list(let values): self = .array(values.map { JSONValue($0) })
        case .map(let map):
            self = .object(Dictionary(map.entries.map { ($0.key, JSONValue($0.value)) }, uniquingKeysWith: { $1 }))
        }
    }
}
