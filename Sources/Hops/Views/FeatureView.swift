// SPDX-License-Identifier: Apache-2.0
public import HopsModel
public import HopsStorage

/// The features of a model: a join of feature groups, with labels and transformations. It holds no rows.
public struct FeatureView: StoredRecord {
    public static let kind = "feature view"

    public var id: Int64 = 0
    public var name: String
    public var version: Int
    public var description = ""
    public var created = Timestamp(microseconds: 0)
    /// Before the transformations, and with the labels.
    public var features: [PlanColumn]
    public var label: [String]
    /// The tables of the plan. Join `i` adds group `i + 1`.
    public var featureGroups: [Reference]
    public var joins: [JoinStep]
    public var transformations: [Transformation]
    /// The values that each entry of a read must give. Training data takes those among `features` from their groups.
    public var requestValues: [Field]?
    /// Nil for the views of 0.5.0 and earlier. They stay readable if their values differ from the online ones.
    public var isStrict: Bool?
    /// It is set in the reply to the creation only.
    public var warnings: [String]?

    public var storeFormat: Int {
        let functions = joins.flatMap { $0.aggregates ?? [] }.map(\.function)
        return functions.contains { $0 == .last || $0 == .stddev || $0 == .countDistinct } ? 3 : 2
    }

    /// The request values that no group has. Only a table of entities can supply them for training.
    public var unstoredValues: [Field] {
        (requestValues ?? []).filter { value in !features.contains { $0.name == value.name } }
    }

    /// The columns of a feature vector, before the transformations.
    public var inputFields: [Field] { features.filter { !label.contains($0.name) }.map(\.field) + unstoredValues }

    /// The time that transformations get for the event time of the first group, if any of them takes it.
    func transformedTime(of base: FeatureGroup) -> ReadTime? {
        guard let clock = ReadTime(base), features.contains(where: { $0.source == ColumnSource(0, clock.field.name) }),
            transformations.contains(where: { $0.inputs.contains(clock.field.name) })
        else { return nil }
        return clock
    }
}

extension FeatureStore {
    public func plan(of view: FeatureView, withLabels: Bool) throws -> JoinPlan {
        JoinPlan(
            tables: try view.featureGroups.map { try get(FeatureGroup.self, $0) }, steps: view.joins,
            columns: view.features.filter { withLabels || !view.label.contains($0.name) })
    }

    /// Without a version, finds the oldest one, so that a new version does not change what existing callers get.
    public func oldest<T: StoredRecord>(_ type: T.Type, _ reference: Reference) throws -> T {
        try (reference.version == nil ? list(type, name: Name.folded(reference.name)).first : nil)
            ?? get(type, reference)
    }
}

/// Fails early, before long work, if a name is taken.
func requireUnused<T: StoredRecord>(_ type: T.Type, _ reference: Reference, in store: FeatureStore) throws {
    guard try store.find(type, reference) != nil else { return }
    throw HopsError(
        .conflict, "\(T.kind) `\(reference.name)` version \(reference.version ?? 1) already exists",
        hint: "choose another name or version, or delete it first")
}
