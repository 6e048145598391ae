// SPDX-License-Identifier: Apache-2.0
package import BaseText
internal import FoundationEssentials
internal import Model
package import ResourceAPI
package import Store

/// The kinds of feature records that hold custom resources.
enum RecordKind {
    static let definition: String = "resource_definition"
    static let schema: String = "resource_schema"
    static let resource: String = FeatureRecord.resourceKind
    static let change: String = "resource_change"
    /// The content of a large change. Its `change` record, which has the same name, is empty.
    static let largeChange: String = "resource_large_change"
    static let app: String = "resource_app"
    /// One record, which is rewritten whenever an existing resource or app gets an owner.
    static let ownership: String = "resource_ownership"
    static let ownershipName: String = "latest"
}

package struct ResourceKey: Hashable, Sendable {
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

    init(record: String) {
        let parts: [String] =
            record.split(separator: "/", omittingEmptySubsequences: false).map { String($0) } + ["", ""]
        self.init(definition: parts[0], namespace: parts[1].isEmpty ? nil : parts[1], name: parts[2])
    }

    /// Such as `widgets.example.com/blue`.
    package var title: String { "\(definition)/\(name)" }
    var record: String { "\(definition)/\(namespace ?? "")/\(name)" }

    /// Of the records of one namespace, or with nil of all.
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
    init(_ record: FeatureRecord) throws {
        let value: JSONValue = try record.json()
        self.init(
            key: ResourceKey(record: record.name), resource: try Resource(value["object"] ?? .null),
            applied: value["applied"])
        resource.version = record.version
    }
}

extension FeatureRecord {
    func json() throws(Problem) -> JSONValue {
        guard let json = JSONValue(parsing: value) else {
            throw Problem(.internal, "the \(kind) record `\(name)` is not JSON")
        }
        return json
    }
}

extension ChangeRecords.Item {
    static func putJSON(_ kind: String, _ name: String, _ value: some Encodable, if condition: Precondition) throws
        -> Self
    {
        .put(kind, name, value: String(decoding: try JSON.encode(value), as: UTF8.self), if: condition)
    }
}

extension StateView {
    package func resourceDefinitions() throws -> [ResourceDefinition] {
        try records(RecordKind.definition).map(Self.definition)
    }

    /// - Parameter name: any of its names.
    package func resourceDefinition(_ name: String) throws -> ResourceDefinition {
        if let record = try record(RecordKind.definition, name) { return try Self.definition(record) }
        return try ResourceDefinition.find(name, in: try resourceDefinitions())
    }

    /// Owned apps can outlast the last definition.
    package func usesResources() throws -> Bool {
        try recordSpan(RecordKind.definition).count > 0 || recordSpan(RecordKind.app).count > 0
    }

    package func resourceSchema(
        of definition: ResourceDefinition, version: String
    ) throws -> (document: JSONValue, isCRD: Bool) {
        guard let stored = try record(RecordKind.schema, definition.name)?.json(),
            let document = stored["versions"]?[version]
        else {
            throw Problem(
                .notFound, "kind \(definition.kind) has no version \(Validation.shown(version))",
                hint: "use \(definition.versions.joined(separator: " or "))")
        }
        return (document, stored["crd"] == JSONValue.bool(true))
    }

    package func resource(_ key: ResourceKey) throws -> StoredResource? {
        try record(RecordKind.resource, key.record).map { try StoredResource($0) }
    }

    /// - Parameter namespace: nil for all.
    package func resources(of definition: String, namespace: String?) throws -> [StoredResource] {
        try records(RecordKind.resource, prefix: ResourceKey.prefix(definition, namespace)).map {
            try StoredResource($0)
        }
    }

    /// With the versions of their records. An app that has just been removed may still be listed.
    package func ownedApps(namespace: String?) throws -> [(app: OwnedApp, version: UInt64)] {
        try records(RecordKind.app, prefix: namespace.map { "\($0)/" } ?? "").map { record in
            (app: try JSON.decode(OwnedApp.self, from: Data(record.value.utf8)), version: record.version)
        }
    }

    /// Nil if the app is gone, even if another one has its name.
    package func row(of owned: OwnedApp) throws -> AppRow? {
        try app(owned.key).flatMap { $0.createdAt == owned.createdAt ? $0 : nil }
    }

    static func definition(_ record: FeatureRecord) throws -> ResourceDefinition {
        var definition: ResourceDefinition = try JSON.decode(ResourceDefinition.self, from: Data(record.value.utf8))
        definition.version = record.version
        return definition
    }
}

extension OwnedApp {
    var record: String { "\(namespace)/\(name)" }
}
