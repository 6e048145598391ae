// SPDX-License-Identifier: Apache-2.0
public import BaseText
internal import FoundationEssentials
public import Model

/// Declares a kind of feature record. Declare it once, next to its feature, as a `static let`.
///
/// `StateView` reads records through their type. `put` and `delete` return items for a `ChangeRecords` command.
public struct RecordType<Key: RecordKey, Value: Sendable>: Sendable {
    /// The column `kind`. It never changes after a release.
    public let kind: String
    public let limits: RecordLimits
    let namePrefix: String
    let coding: RecordCoding<Value>
    let format: Int
    let level: FeatureLevel
    private let owner: @Sendable (Key) -> RecordOwner?

    /// - Parameters:
    ///   - namePrefix: starts every stored name. With `NoKey` it is the whole name. Types that share a kind differ in it.
    ///   - level: the feature level that a write needs.
    ///   - format: raise it, together with `level`, when earlier versions would misread the value. `coding` must still
    ///     read the earlier formats.
    ///   - owner: the record is deleted with this object.
    public init(
        _ kind: String, namePrefix: String = "", coding: RecordCoding<Value>, level: FeatureLevel = .previous,
        format: Int = 1,
        limits: RecordLimits = RecordLimits(), owner: @escaping @Sendable (Key) -> RecordOwner? = { _ in nil }
    ) {
        self.kind = kind
        self.namePrefix = namePrefix
        self.coding = coding
        self.level = level
        self.format = format
        self.limits = limits
        self.owner = owner
    }

    public func id(_ key: Key) -> RecordID { RecordID(kind: kind, name: namePrefix + key.recordName) }

    /// Nil for a record of another type.
    public func key(of id: RecordID) -> Key? {
        guard id.kind == kind, id.name.utf8.starts(with: namePrefix.utf8) else { return nil }
        return Key(recordName: String(decoding: id.name.utf8.dropFirst(namePrefix.utf8.count), as: UTF8.self))
    }

    /// - Parameter sealed: a secret, encrypted with the cluster key. The value must contain none.
    public func put(_ key: Key, _ value: Value, sealed: String? = nil, if condition: Precondition = .none) throws
        -> ChangeRecords.Item
    {
        let label = RecordLabel(
            namespace: key.recordNamespace, owner: owner(key)?.text, format: format,
            level: level.rawValue, limits: limits)
        return ChangeRecords.Item(
            kind: kind, name: id(key).name, value: try coding.encode(value), sealed: sealed, condition: condition,
            label: label)
    }

    /// Writes the record only if it is still as it was read.
    /// - Parameter old: nil if there was none.
    public func put(_ key: Key, _ value: Value, sealed: String? = nil, over old: StoredRecord<Key, Value>?) throws
        -> ChangeRecords.Item
    {
        try put(key, value, sealed: sealed, if: .unchanged(old?.version))
    }

    /// Deleting a missing record succeeds, unless the condition names a version.
    public func delete(_ key: Key, if condition: Precondition = .none) -> ChangeRecords.Item {
        ChangeRecords.Item(kind: kind, name: id(key).name, condition: condition)
    }

    public func requirement(_ key: Key, _ condition: Precondition) -> ChangeRecords.Requirement {
        .record(kind: kind, name: id(key).name, condition: condition)
    }

    /// Requires that no record whose key starts with `prefix` was written after the index. Deletions do not count.
    public func noWrites(prefix: String = "", after index: UInt64) -> ChangeRecords.Requirement {
        .noWrites(kind: kind, prefix: namePrefix + prefix, after: index)
    }
}

/// How many records of a kind may exist. A write that adds none always passes.
public struct RecordLimits: Hashable, Codable, Sendable {
    /// The records without a namespace count as one namespace.
    public var perNamespace: Int
    /// Half of it is reserved for namespaces that have few records: see `SharedLimit`.
    public var perCluster: Int
    /// Replaces the other limits. Each write deletes all but this many of the most recently written records. Each
    /// namespace also keeps its newest ones: see `SharedHistory`.
    public var keepNewest: Int?

    public init(perNamespace: Int = 5000, perCluster: Int = 50_000, keepNewest: Int? = nil) {
        self.perNamespace = perNamespace
        self.perCluster = perCluster
        self.keepNewest = keepNewest
    }
}

/// Converts between a value and its stored JSON.
public struct RecordCoding<Value: Sendable>: Sendable {
    let encode: @Sendable (Value) throws -> String
    let decode: @Sendable (String) throws -> Value
}

extension RecordCoding where Value: Codable {
    /// Field names in snake case, as in the API.
    public static var snakeCase: Self {
        Self(encode: { try encodeText($0) }, decode: { try JSON.decode(Value.self, from: Data($0.utf8)) })
    }

    /// Field names as in the source.
    public static var exact: Self {
        Self(
            encode: { String(decoding: try JSON.encodeExact($0), as: UTF8.self) },
            decode: { try JSON.decodeExact(Value.self, from: Data($0.utf8)) })
    }
}

extension RecordCoding {
    /// For a value that converts itself from and to a JSON document.
    public static func document(
        encode: @escaping @Sendable (Value) -> JSONValue, decode: @escaping @Sendable (JSONValue) throws -> Value
    ) -> Self {
        Self(
            encode: { encode($0).jsonText },
            decode: { text in
                guard let value = JSONValue(parsing: text) else { throw Problem(.internal, "it is not JSON") }
                return try decode(value)
            })
    }
}

extension RecordCoding where Value == JSONValue {
    /// A document without a Swift type.
    public static var document: Self { document(encode: { $0 }, decode: { $0 }) }
}

/// The value of a record that has only a version or a sealed part.
public struct NoValue: Hashable, Codable, Sendable {
    public init() {}
}

extension Precondition {
    /// Holds while an object has the version that was read.
    /// - Parameter version: nil if it did not exist.
    public static func unchanged(_ version: UInt64?) -> Precondition { version.map { .version($0) } ?? .absent }
}
