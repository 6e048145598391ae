// SPDX-License-Identifier: Apache-2.0
public import HopsModel

/// A function that feature views can apply to their features: a built-in one, or a Python function in the catalog.
public struct TransformationFunction: StoredRecord, Hashable {
    public enum Mode: String, Codable, CaseIterable, Sendable { case builtIn = "built-in", `default`, python, pandas }

    public static let kind = "transformation function"

    public var id: Int64 = 0
    public var name: String
    public var version = 1
    public var description: String
    public var created = Timestamp(microseconds: 0)
    public var mode: Mode
    /// The arguments that receive features.
    public var inputs: [String]
    public var outputTypes: [FeatureType]
    /// The arguments whose features are left out of the result.
    public var dropped: [String]
    /// The arguments for which the function receives statistics.
    public var statistics: [String]
    /// Whether the function takes parameters.
    public var hasContext: Bool
    public var sourceCode: String?
}
