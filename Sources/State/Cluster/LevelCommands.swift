// SPDX-License-Identifier: Apache-2.0
public import Model

/// The first command of a log.
public struct InitializeCluster: Hashable, Codable, Sendable {
    public var clusterID: String
    public var ranges: AddressRanges
    /// The feature level at which the log starts. Nil in a log that an old release started.
    var level: Int?

    public init(clusterID: String, ranges: AddressRanges, level: FeatureLevel = .previous) {
        self.clusterID = clusterID
        self.ranges = ranges
        self.level = level.rawValue
    }
}

/// Leads the state to a higher feature level, with its tables. Rejected while a node does not support it.
public struct RaiseLevel: Hashable, Codable, Sendable {
    public var level: FeatureLevel

    public init(level: FeatureLevel) { self.level = level }

    /// Fails for a level of a later version, so that this node stops at the command.
    public init(from decoder: any Decoder) throws {
        let container: KeyedDecodingContainer<CodingKeys> = try decoder.container(keyedBy: CodingKeys.self)
        let number: Int = try container.decode(Int.self, forKey: .level)
        guard let level = FeatureLevel(logged: number) else {
            throw DecodingError.dataCorruptedError(
                forKey: .level, in: container, debugDescription: "unknown feature level \(number)")
        }
        self.level = level
    }
}
