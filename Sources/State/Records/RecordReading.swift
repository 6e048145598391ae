// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// A record as it was read.
public struct StoredRecord<Key: RecordKey, Value: Sendable>: Sendable {
    public let key: Key
    public let value: Value
    /// A secret, encrypted with the cluster key.
    public let sealed: String?
    /// The index of the log entry that last wrote the record.
    public let version: UInt64
    public let updatedAt: Timestamp
    /// The value as it is stored.
    public let text: String
    private let type: RecordType<Key, Value>

    fileprivate init(_ row: FeatureRecord, _ key: Key, _ type: RecordType<Key, Value>) throws(Problem) {
        let title = "\(row.kind) record \(Validation.shown(row.name))"
        guard row.format <= type.format else {
            throw Problem(
                .conflict, "cannot read the \(title): it has format \(row.format), and this node reads \(type.format)",
                hint: "upgrade this node to the version of the others")
        }
        do { value = try type.coding.decode(row.value) } catch {
            throw Problem(
                .internal, "cannot read the \(title): \((error as? Problem)?.detail ?? "\(error)")",
                hint: "this is a bug; please report it")
        }
        self.key = key
        self.type = type
        (sealed, version, updatedAt, text) = (row.sealed, row.version, row.updatedAt, row.value)
    }

    /// Writes another value and keeps the sealed part, unless the record has changed since it was read.
    public func replaced(by value: Value) throws -> ChangeRecords.Item {
        try type.put(key, value, sealed: sealed, over: self)
    }

    /// Deletes the record, unless it has changed since it was read.
    public var deletion: ChangeRecords.Item { type.delete(key, if: .version(version)) }
}

/// The readable records of a list, sorted by name.
public struct RecordList<Key: RecordKey, Value: Sendable>: RandomAccessCollection, Sendable {
    fileprivate var readable: [StoredRecord<Key, Value>] = []
    public fileprivate(set) var unreadable: [(key: Key, problem: Problem)] = []

    public var startIndex: Int { readable.startIndex }
    public var endIndex: Int { readable.endIndex }
    public subscript(index: Int) -> StoredRecord<Key, Value> { readable[index] }

    public var byKey: [Key: StoredRecord<Key, Value>] {
        Dictionary(readable.map { ($0.key, $0) }) { first, _ in first }
    }

    /// For a decision that would delete data or allow too much if it took an unreadable record for a missing one.
    /// - Throws: the problem of the first unreadable record.
    public func complete() throws(Problem) -> [StoredRecord<Key, Value>] {
        if let first = unreadable.first { throw first.problem }
        return readable
    }
}

extension StateView {
    /// - Throws: `Problem` if the record is unreadable or has a newer format.
    public func get<Key, Value>(_ type: RecordType<Key, Value>, _ key: Key) throws -> StoredRecord<Key, Value>? {
        try record(type.kind, type.id(key).name).map { try StoredRecord($0, key, type) }
    }

    public func get<Value>(_ type: RecordType<NoKey, Value>) throws -> StoredRecord<NoKey, Value>? {
        try get(type, NoKey())
    }

    /// - Parameters:
    ///   - prefix: selects the keys whose names start with it.
    ///   - index: leaves out the records that were last written at or before it.
    public func list<Key, Value>(_ type: RecordType<Key, Value>, prefix: String = "", after index: UInt64 = 0) throws
        -> RecordList<Key, Value>
    {
        var list = RecordList<Key, Value>()
        for row in try records(type.kind, prefix: type.namePrefix + prefix, after: index) {
            guard let key = type.key(of: RecordID(kind: row.kind, name: row.name)) else { continue }
            do { list.readable.append(try StoredRecord(row, key, type)) } catch { list.unreadable.append((key, error)) }
        }
        return list
    }

    /// - Parameter namespace: nil for all.
    public func list<Key: NamespacedRecordKey, Value>(_ type: RecordType<Key, Value>, in namespace: String?) throws
        -> RecordList<Key, Value>
    {
        try list(type, prefix: namespace.map { "\($0)/" } ?? "")
    }

    /// Nil if the record does not exist. It reads no value, so it also works for an unreadable record.
    public func version<Key, Value>(_ type: RecordType<Key, Value>, _ key: Key) throws -> UInt64? {
        try recordVersion(type.id(key))
    }

    /// The keys and versions of the records that `list` selects, oldest write first. It reads no values.
    public func versions<Key, Value>(_ type: RecordType<Key, Value>, prefix: String = "", after index: UInt64 = 0)
        throws -> [(key: Key, version: UInt64)]
    {
        try recordVersions(type.kind, prefix: type.namePrefix + prefix, after: index).compactMap { name, version in
            type.key(of: RecordID(kind: type.kind, name: name)).map { ($0, version) }
        }
    }

    /// Oldest write first. It reads no values.
    public func keys<Key, Value>(_ type: RecordType<Key, Value>, prefix: String = "") throws -> [Key] {
        try versions(type, prefix: prefix).map(\.key)
    }

    /// The number of records of the type's kind, and the versions of the oldest and the newest; both are 0 if there is none.
    public func span<Key, Value>(_ type: RecordType<Key, Value>) throws -> (count: Int, oldest: UInt64, newest: UInt64)
    {
        try recordSpan(type.kind)
    }
}

extension Touched {
    /// The keys of the written and deleted records of a type, sorted by name.
    public func keys<Key, Value>(_ type: RecordType<Key, Value>) -> [Key] {
        records.compactMap(type.key).sorted { $0.recordName < $1.recordName }
    }
}
