// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// The object with which a record is deleted.
public enum RecordOwner: Hashable, Sendable {
    case apiToken(String)
    case logTarget(String)
    case node(NodeID)
    case record(RecordID)
    case secret(ObjectKey)
    case volume(ObjectKey)

    /// The column `owner`.
    var text: String {
        switch self {
        case .apiToken(let id): "token:\(id)"
        case .logTarget(let name): "log_target:\(name)"
        case .node(let id): "node:\(id.raw)"
        case .record(let id): "record:\(id.kind):\(id.name)"
        case .secret(let key): "secret:\(key.recordName)"
        case .volume(let key): "volume:\(key.recordName)"
        }
    }
}

/// The facts about a record that its type declares. They travel with each write, so every version applies the same ones.
struct RecordLabel: Hashable, Codable, Sendable {
    var namespace: String?
    var owner: String?
    var format: Int = 1
    /// The number of the feature level that the write needs. Logs also have numbers that `FeatureLevel` no longer has.
    var level: Int = FeatureLevel.previous.rawValue
    var limits: RecordLimits = RecordLimits(perNamespace: 5000, perCluster: 50_000)
}

extension RecordID {
    init(row: Row) { self.init(kind: row.text("kind"), name: row.text("name")) }
}

extension ChangeRecords {
    /// The feature level that the types of its records need.
    public var level: FeatureLevel {
        items.compactMap { $0.label.flatMap { FeatureLevel(rawValue: $0.level) } }.max() ?? .previous
    }
}
