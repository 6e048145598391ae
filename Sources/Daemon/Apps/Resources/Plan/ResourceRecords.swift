// SPDX-License-Identifier: Apache-2.0
package import BaseText
internal import Idioms
package import Model
package import ResourceAPI
package import Store

/// The feature records that hold custom resources.
package enum ResourceRecords {
    /// By `PLURAL.GROUP`.
    static let definitions: RecordType<String, ResourceDefinition> = RecordType(
        "resource_definition", coding: .snakeCase, limits: RecordLimits(perNamespace: 500))
    static let schemas: RecordType<String, JSONValue> = RecordType(
        "resource_schema", coding: .document, owner: { .record(definitions.id($0)) })
    static let resources: RecordType<ResourceKey, (resource: Resource, applied: JSONValue?)> = RecordType(
        FeatureRecord.resourceKind,
        coding: .document(
            encode: { value in
                var members: [String: JSONValue] = ["object": value.resource.json]
                members["applied"] = value.applied
                return .object(members)
            }, decode: { (try Resource($0["object"] ?? .null), $0["applied"]) }))
    /// The history that watches follow, of all kinds together.
    static let changes: RecordType<ResourceChangeKey, JSONValue> = RecordType(
        "resource_change", coding: .document, limits: RecordLimits(keepNewest: 1000))
    /// The content of a large change, whose record in `changes` is empty. Few are kept, to save space.
    static let largeChanges: RecordType<ResourceChangeKey, JSONValue> = RecordType(
        "resource_large_change", coding: .document, limits: RecordLimits(keepNewest: 64))
    /// The owner of an app.
    package static let apps: RecordType<ObjectKey, OwnedApp> = RecordType(
        "resource_app", coding: .snakeCase)
    /// Rewritten whenever an existing resource or app gets an owner.
    static let ownership: RecordType<NoKey, NoValue> = RecordType(
        "resource_ownership", namePrefix: "latest", coding: .exact)

    /// Nil if the record is not a resource.
    package static func resource(_ id: RecordID) -> ResourceKey? { resources.key(of: id) }
}

/// One write of a resource.
struct ResourceChangeKey: RecordKey {
    var resource: ResourceKey
    var id: String

    var recordName: String { "\(resource.recordName)/\(id)" }
    var recordNamespace: String? { resource.namespace }
}

extension ResourceChangeKey {
    init?(recordName: String) {
        let parts = recordName.parts(between: "/", maxSplits: 3)
        guard parts.count == 4, let resource = ResourceKey(recordName: parts.prefix(3).joined(separator: "/")) else {
            return nil
        }
        self.init(resource: resource, id: String(parts[3]))
    }
}

package struct ResourceKey: RecordKey {
    /// The name of its definition.
    package var definition: String
    /// Nil for a kind with cluster scope.
    package var namespace: String?
    package var name: String

    package init(definition: String, namespace: String?, name: String) {
        self.definition = definition
        self.namespace = namespace
        self.name = name
    }

    package init?(recordName: String) {
        let parts = recordName.parts(between: "/", maxSplits: 2).map(String.init)
        guard parts.count == 3 else { return nil }
        self.init(definition: parts[0], namespace: parts[1].isEmpty ? nil : parts[1], name: parts[2])
    }

    /// Such as `widgets.example.com/blue`.
    package var title: String { "\(definition)/\(name)" }
    package var recordName: String { "\(definition)/\(namespace ?? "")/\(name)" }
    package var recordNamespace: String? { namespace }

    /// The prefix of the record names in one namespace, or in all if it is nil.
    static func prefix(_ definition: String, _ namespace: String?) -> String {
        "\(definition)/" + (namespace.map { "\($0)/" } ?? "")
    }
}

package struct StoredResource: Sendable {
    package var key: ResourceKey
    package var resource: Resource
    /// The names of the fields that the last apply set. The next apply removes those that it no longer has.
    var applied: JSONValue?
}

extension StoredResource {
    init(_ record: StoredRecord<ResourceKey, (resource: Resource, applied: JSONValue?)>) {
        self.init(key: record.key, resource: record.value.resource, applied: record.value.applied)
        resource.version = record.version
    }
}

extension StateView {
    package func resourceDefinitions() throws -> [ResourceDefinition] {
        try list(ResourceRecords.definitions).map(Self.definition)
    }

    /// - Parameter name: any of its names.
    package func resourceDefinition(_ name: String) throws -> ResourceDefinition {
        if let record = try get(ResourceRecords.definitions, name) { return Self.definition(record) }
        return try ResourceDefinition.find(name, in: try resourceDefinitions())
    }

    /// Owned apps can outlast the last definition.
    package func usesResources() throws -> Bool {
        try span(ResourceRecords.definitions).count > 0 || span(ResourceRecords.apps).count > 0
    }

    package func resourceSchema(
        of definition: ResourceDefinition, version: String
    ) throws -> (document: JSONValue, isCRD: Bool) {
        guard let stored = try get(ResourceRecords.schemas, definition.name)?.value,
            let document = stored["versions"]?[version]
        else {
            throw Problem(
                .notFound, "kind \(definition.kind) has no version \(Validation.shown(version))",
                hint: "use \(definition.versions.joined(separator: " or "))")
        }
        return (document, stored["crd"] == JSONValue.bool(true))
    }

    package func resource(_ key: ResourceKey) throws -> StoredResource? {
        try get(ResourceRecords.resources, key).map(StoredResource.init)
    }

    /// - Parameter namespace: nil for all.
    package func resources(of definition: String, namespace: String?) throws -> [StoredResource] {
        try mapResources(of: definition, namespace: namespace) { $0 }
    }

    /// Decodes one at a time, in the order of their names. A decoded resource can take 20 times the memory of its text.
    package func mapResources<Value>(
        of definition: String, namespace: String?, _ transform: (StoredResource) -> Value?
    ) throws -> [Value] {
        let type = ResourceRecords.resources
        let named = try keys(type, prefix: ResourceKey.prefix(definition, namespace)).map { ($0.recordName, $0) }
        return try named.sorted { $0.0 < $1.0 }.compactMap { _, key -> Value? in
            // An unreadable resource does not hide the others. Its own route reports the error.
            do { return try get(type, key).flatMap { transform(StoredResource($0)) } } catch is Problem { return nil }
        }
    }

    /// With the versions of their records. An app that has just been removed may still be listed.
    package func ownedApps(namespace: String?) throws -> [(app: OwnedApp, version: UInt64)] {
        try list(ResourceRecords.apps, in: namespace).map { (app: $0.value, version: $0.version) }
    }

    /// Nil if the app is gone, even if another one has its name.
    package func row(of owned: OwnedApp) throws -> AppRow? {
        try app(owned.key).flatMap { $0.createdAt == owned.createdAt ? $0 : nil }
    }

    static func definition(_ record: StoredRecord<String, ResourceDefinition>) -> ResourceDefinition {
        var definition: ResourceDefinition = record.value
        definition.version = record.version
        return definition
    }
}
