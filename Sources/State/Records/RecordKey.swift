// SPDX-License-Identifier: Apache-2.0
public import Model

/// Names a record within its type, and decides its namespace.
public protocol RecordKey: Hashable, Sendable {
    /// Nil for a name of another form.
    init?(recordName: String)
    var recordName: String { get }
    /// Nil for a record of the whole cluster.
    var recordNamespace: String? { get }
}

/// A key whose name starts with `NAMESPACE/`.
public protocol NamespacedRecordKey: RecordKey {}

/// The stored identity of a record of any type.
public struct RecordID: Hashable, Sendable {
    public let kind: String
    public let name: String
}

/// The key of a type that has only one record.
public struct NoKey: RecordKey {
    public init() {}
    public init?(recordName: String) { guard recordName.isEmpty else { return nil } }
    public var recordName: String { "" }
    public var recordNamespace: String? { nil }
}

/// `NAMESPACE/NAME/PART`, such as a service of an app or a revision of a release.
public struct ObjectPart: NamespacedRecordKey {
    public var object: ObjectKey
    public var part: String

    public init(_ object: ObjectKey, _ part: String) {
        self.object = object
        self.part = part
    }

    public init?(recordName: String) {
        let parts = recordName.split(separator: "/", maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count == 3 else { return nil }
        self.init(ObjectKey(namespace: String(parts[0]), name: String(parts[1])), String(parts[2]))
    }

    public var recordName: String { Self.prefix(object) + part }
    public var recordNamespace: String? { object.namespace }

    /// Selects all parts of an object.
    public static func prefix(_ object: ObjectKey) -> String { "\(object.recordName)/" }
}

extension ObjectKey: NamespacedRecordKey {
    public init?(recordName: String) {
        let parts = recordName.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2 else { return nil }
        self.init(namespace: String(parts[0]), name: String(parts[1]))
    }

    public var recordName: String { "\(namespace)/\(name)" }
    public var recordNamespace: String? { namespace }
}

extension ScopedName: RecordKey {
    public init?(recordName: String) { self.init(recordName) }
    public var recordName: String { description }
    public var recordNamespace: String? { owner }
}

extension String: RecordKey {
    public init?(recordName: String) { self = recordName }
    public var recordName: String { self }
    public var recordNamespace: String? { nil }
}

extension RecordKey where Self: Identifier {
    public init?(recordName: String) { self.init(recordName) }
    public var recordName: String { raw }
    public var recordNamespace: String? { nil }
}

extension NodeID: RecordKey {}
extension ContainerID: RecordKey {}
