// SPDX-License-Identifier: Apache-2.0
package import BaseText
internal import Idioms
package import Model

/// A custom resource. Its JSON has the field names of Kubernetes, so manifests and habits carry over.
package struct Resource: Hashable, Sendable {
    package static let bytesMax: Int = 256 << 10
    package static let depthMax: Int = 32
    /// Of labels, of finalizers and of owners.
    private static let entriesMax: Int = 64
    /// With those that only Kubernetes sets, so that its exports are accepted.
    private static let metadataKeys: Set<String> = [
        "name", "namespace", "uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp", "labels",
        "annotations", "finalizers", "ownerReferences", "managedFields", "selfLink", "deletionGracePeriodSeconds",
    ]

    package var apiVersion: String
    package var kind: String
    package var name: String
    /// Nil for a kind with cluster scope.
    package var namespace: String?
    /// Never used again, unlike the name.
    package var uid: String
    /// `metadata.resourceVersion`: the index of the last write; 0 for none.
    package var version: UInt64
    /// Counts the changes of `content`, and the request for deletion.
    package var generation: Int64
    package var createdAt: Timestamp?
    /// Set while finalizers delay the deletion.
    package var deletedAt: Timestamp?
    package var labels: [String: String]
    package var annotations: [String: String]
    package var finalizers: [String]
    package var owners: [OwnerReference]
    /// `spec` and any other top-level fields, except the status.
    package var content: [String: JSONValue]
    package var status: JSONValue?

    /// Missing fields are empty.
    /// - Throws: `invalidSpec` for a field of the wrong type.
    package init(_ json: JSONValue) throws(Problem) {
        let top: Fields = try Fields(json, path: "")
        let metadata: Fields = try top.object("metadata")
        try metadata.reject(keysOutside: Self.metadataKeys)
        apiVersion = try top.text("apiVersion") ?? ""
        kind = try top.text("kind") ?? ""
        name = try metadata.text("name") ?? ""
        namespace = try metadata.text("namespace")?.nilIfEmpty
        uid = try metadata.text("uid") ?? ""
        let given: String = metadata["resourceVersion"]?.plainText ?? ""
        guard let number = given.isEmpty ? 0 : UInt64(given), number > 0 || given.isEmpty else {
            throw metadata.fault("resourceVersion", "must be a version that the cluster returned")
        }
        version = number
        generation = metadata["generation"]?.integer ?? 0
        createdAt = try metadata.text("creationTimestamp").flatMap { Timestamp($0) }
        deletedAt = try metadata.text("deletionTimestamp").flatMap { Timestamp($0) }
        labels = try metadata.object("labels").texts()
        annotations = try metadata.object("annotations").texts()
        finalizers = try metadata.texts("finalizers")
        owners = []
        content = top.members.filter {
            !["apiVersion", "kind", "metadata", "status"].contains($0.key) && $0.value != .null
        }
        status = top["status"]
        for owner in try metadata.objects("ownerReferences") { owners.append(try OwnerReference(owner)) }
    }

    package var json: JSONValue {
        var metadata: [String: JSONValue] = ["name": .text(name), "generation": .integer(generation)]
        metadata["namespace"] = namespace.map { .text($0) }
        metadata["creationTimestamp"] = createdAt.map { .text($0.description) }
        metadata["deletionTimestamp"] = deletedAt.map { .text($0.description) }
        if !uid.isEmpty { metadata["uid"] = .text(uid) }
        if version > 0 { metadata["resourceVersion"] = .text(String(version)) }
        if !labels.isEmpty { metadata["labels"] = .object(labels.mapValues { .text($0) }) }
        if !annotations.isEmpty { metadata["annotations"] = .object(annotations.mapValues { .text($0) }) }
        if !finalizers.isEmpty { metadata["finalizers"] = .array(finalizers.map { .text($0) }) }
        if !owners.isEmpty { metadata["ownerReferences"] = .array(owners.map(\.json)) }
        var members: [String: JSONValue] = content
        members["apiVersion"] = .text(apiVersion)
        members["kind"] = .text(kind)
        members["metadata"] = .object(metadata)
        members["status"] = status
        return .object(members)
    }

    /// Such as "Widget `blue`", for messages.
    package var title: String { "\(kind.isEmpty ? "resource" : kind) \(Validation.shown(name))" }

    /// Checks the name, labels, annotations and finalizers against the rules of Kubernetes.
    package func checkMetadata() throws(Problem) {
        try ResourceNames.check(name)
        for (what, count) in [("labels", labels.count), ("finalizers", finalizers.count), ("owners", owners.count)]
        where count > Self.entriesMax {
            throw Problem(.invalidSpec, "\(title) has more than \(Self.entriesMax) \(what)", hint: "remove some")
        }
        let keys: [(String, [String])] = [
            ("label", labels.keys.sorted()), ("annotation", annotations.keys.sorted()), ("finalizer", finalizers),
        ]
        for (what, names) in keys {
            guard let bad = names.first(where: { !ResourceNames.isKey($0) }) else { continue }
            throw Problem(
                .invalidSpec, "\(title) has the invalid \(what) name \(Validation.shown(bad))",
                hint: "use up to 63 letters, digits and -_. with an optional domain, such as example.com/tier")
        }
        if let bad = labels.values.sorted().first(where: { !ResourceNames.isValue($0) }) {
            throw Problem(
                .invalidSpec, "\(title) has the invalid label value \(Validation.shown(bad))",
                hint: "use up to 63 letters, digits and -_. or put the text in an annotation")
        }
    }

    /// Its size in the Raft log, which escapes quotes and backslashes once more.
    package var bytes: Int { json.storedBytes }
}

/// Names a resource whose deletion also deletes the one that has this reference.
package struct OwnerReference: Hashable, Sendable {
    package var apiVersion: String
    package var kind: String
    package var name: String
    /// The cluster fills in an empty one.
    package var uid: String
    /// `controller` and `blockOwnerDeletion`, which are kept for operators.
    private var flags: [String: JSONValue]

    package init(to owner: Resource) {
        (apiVersion, kind, name, uid, flags) = (owner.apiVersion, owner.kind, owner.name, owner.uid, [:])
    }

    init(_ fields: Fields) throws(Problem) {
        try fields.reject(keysOutside: ["apiVersion", "kind", "name", "uid", "controller", "blockOwnerDeletion"])
        apiVersion = try fields.text("apiVersion") ?? ""
        kind = try fields.required("kind")
        name = try fields.required("name")
        uid = try fields.text("uid") ?? ""
        flags = [:]
        for key in ["controller", "blockOwnerDeletion"] { flags[key] = try fields.flag(key).map { .bool($0) } }
    }

    var json: JSONValue {
        let names: [String: JSONValue] = [
            "apiVersion": .text(apiVersion), "kind": .text(kind), "name": .text(name), "uid": .text(uid),
        ]
        return .object(names.merging(flags) { $1 })
    }
}

package enum ResourceNames {
    /// - Throws: `invalidName` unless it is a DNS name.
    package static func check(_ name: String) throws(Problem) {
        guard !isDomain(name) else { return }
        throw Problem(
            .invalidName,
            name.isEmpty ? "`metadata.name` is required" : "invalid resource name \(Validation.shown(name))",
            hint: "use up to 253 of a-z, 0-9, - and ., starting and ending with a letter or digit")
    }

    /// `Widget.example.com` for the kind `Widget` and the API version `example.com/v1`.
    package static func qualified(kind: String, apiVersion: String) -> String {
        apiVersion.firstIndex(of: "/").map { "\(kind).\(apiVersion[..<$0])" } ?? kind
    }

    static func isDomain(_ text: String) -> Bool {
        text.utf8.count <= 253 && text == text.lowercased()
            && text.parts(between: ".").allSatisfy { isWord($0, with: "-") }
    }

    /// The name of a label, an annotation or a finalizer.
    static func isKey(_ text: String) -> Bool {
        let parts: [Substring] = text.parts(between: "/")
        guard parts.count <= 2, let name = parts.last, !name.isEmpty, isValue(String(name)) else { return false }
        return parts.count == 1 || isDomain(String(parts[0]))
    }

    static func isValue(_ text: String) -> Bool {
        text.isEmpty || text.utf8.count <= 63 && isWord(text[...], with: "-_.")
    }

    /// ASCII letters and digits, with the other characters only inside.
    static func isWord(_ text: Substring, with others: String) -> Bool {
        func isPlain(_ character: Character) -> Bool { character.isASCII && (character.isLetter || character.isNumber) }
        guard let first = text.first, let last = text.last, isPlain(first), isPlain(last) else { return false }
        return text.allSatisfy { isPlain($0) || others.contains($0) }
    }
}

extension JSONValue {
    package var storedBytes: Int {
        jsonText.utf8.reduce(0) { $0 + ($1 == UInt8(ascii: "\"") || $1 == UInt8(ascii: "\\") ? 2 : 1) }
    }
}
