// SPDX-License-Identifier: Apache-2.0
public struct Feature: Codable, Hashable, Sendable {
    public var name: String
    public var type: FeatureType
    public var description = ""
    public var primary = false
    public var partition = false
    /// When the feature was added to an existing group. Earlier rows have null there.
    public var added: Timestamp?
    /// When its type was last widened. Earlier files have a narrower type.
    public var widened: Timestamp?

    public init(_ name: String, _ type: FeatureType) {
        self.name = name
        self.type = type
    }
}

public struct Embedding: Codable, Hashable, Sendable {
    public enum Metric: String, Codable, CaseIterable, Sendable {
        case l2 = "l2_norm"
        case cosine
        case dotProduct = "dot_product"
    }

    public var name: String
    public var dimension: Int
    public var similarityFunctionType: Metric
}

/// A versioned table of features. Features can be added and widened, but not removed.
public struct FeatureGroup: StoredRecord, Hashable {
    public enum Kind: String, Codable, CaseIterable, Sendable { case stored, derived, external }
    public struct EmbeddingIndex: Codable, Hashable, Sendable { public var features: [Embedding] }

    public struct EarlierTTL: Codable, Hashable, Sendable {
        public var seconds: Int64?
        public var until: Timestamp
    }

    public struct Applied: Codable, Hashable, Sendable {
        public var ttlSeconds: Int64?
        public var checks: [Check]?
    }

    public static let kind = "feature group"
    public static let folder = RecordFolder.groups

    public var id: Int64 = 0
    public var name: String
    public var version: Int
    public var description = ""
    public var created = Timestamp(microseconds: 0)
    public var type = Kind.stored
    public var onlineEnabled = false
    public var timeTravelFormat = "DELTA"
    public var eventTime: String?
    /// The unit of an integer event time. Without one, the size of each number tells its unit.
    public private(set) var timeUnit: TimeUnit?
    public var ttlSeconds: Int64?
    /// Oldest first. A training dataset keeps the TTL of its time.
    public private(set) var earlierTtls: [EarlierTTL]?
    public private(set) var checks: [Check]?
    /// The TTL and the checks that the last `apply` set. A later one removes only these.
    public var applied: Applied?
    /// The number of rows after upserts. It is set in replies only.
    public var numRows: Int64?
    public var features: [Feature]
    public var embeddingIndex: EmbeddingIndex?
    public var parents: [Reference] = []
    /// The definition of a derived or external group. The module that creates the group chooses its shape.
    public var source: Value?

    /// Normalizes and validates a definition. An embedding adds its feature and enables the online store.
    public init(
        name: String, version: Int = 1, features: [Feature], primaryKey: [String], eventTime: String? = nil,
        partitionKey: [String] = [], embeddings: [Embedding] = [], online: Bool = false, ttlSeconds: Int64? = nil
    ) throws(HopsError) {
        try Name.checkVersion(version)
        self.name = try Name.normalized(name, of: Self.kind)
        self.version = version
        self.features = features
        self.ttlSeconds = ttlSeconds
        onlineEnabled = online || !embeddings.isEmpty
        guard features.count <= 10000 else { throw HopsError(.invalid, "a feature group has at most 10000 features") }
        var names: Set<String> = []
        for index in features.indices {
            let name = try Name.normalized(features[index].name, of: "feature")
            guard names.insert(name).inserted else { throw HopsError(.invalid, "feature `\(name)` is listed twice") }
            self.features[index] = Feature(name, features[index].type)
            self.features[index].description = features[index].description
        }
        for embedding in embeddings { try add(embedding) }
        guard !primaryKey.isEmpty else {
            throw HopsError(.invalid, "a primary key is required", hint: "add --primary-key")
        }
        for key in primaryKey { self.features[try keyIndex(key)].primary = true }
        for key in partitionKey { self.features[try keyIndex(key)].partition = true }
        if let eventTime {
            let feature = try feature(eventTime)
            guard [.timestamp, .date, .bigint, .int].contains(feature.type) else {
                throw HopsError(
                    .invalid, "event time `\(feature.name)` has type \(feature.type)",
                    hint: "give it the type timestamp, date or bigint")
            }
            self.eventTime = feature.name
        }
        try checkTTL(ttlSeconds)
    }

    public var fields: [Field] { features.map { Field($0.name, $0.type) } }
    /// In the order of the features.
    public var primaryKey: [String] { features.filter(\.primary).map(\.name) }
    public var partitionKey: [String] { features.filter(\.partition).map(\.name) }
    public var embeddings: [Embedding] { embeddingIndex?.features ?? [] }
    /// A row replaces an earlier row that is equal in these features.
    public var identity: [String] { features.filter { $0.primary || $0.partition || $0.name == eventTime }.map(\.name) }

    /// The value of `applied` after an `apply` of this definition.
    public var asApplied: Applied? {
        ttlSeconds == nil && checks == nil ? nil : Applied(ttlSeconds: ttlSeconds, checks: checks)
    }

    /// Whether its files can differ in their columns or types.
    public var hasChangedSchema: Bool { features.contains { $0.added != nil || $0.widened != nil } }

    /// - Throws: an error with a suggestion if the group has no such feature.
    public func feature(_ name: String) throws(HopsError) -> Feature { features[try index(of: name)] }

    /// A SQL expression for the event time in microseconds, or nil without an event time.
    ///
    /// Without a `timeUnit`, an integer counts seconds, milliseconds, microseconds or nanoseconds since 1970.
    public func eventMicrosecondsSQL() -> String? {
        guard let feature = features.first(where: { $0.name == eventTime }) else { return nil }
        let column = feature.name.sqlName
        guard feature.type.isInteger else { return "epoch_us(\(column)::TIMESTAMP)" }
        if let timeUnit { return timeUnit.microsecondsSQL(column) }
        let size = "abs(\(column)::DOUBLE)"
        return "(CASE WHEN \(size) < 1e11 THEN \(column)::BIGINT * 1000000 WHEN \(size) < 1e14 "
            + "THEN \(column)::BIGINT * 1000 WHEN \(size) < 1e17 THEN \(column) ELSE \(column) // 1000 END)"
    }

    /// The counterpart of `eventMicrosecondsSQL` for an integer event time.
    public func eventMicroseconds(_ number: Int64) -> Int64? {
        if let timeUnit { return timeUnit.microseconds(number) }
        let size = Double(number).magnitude
        return size < 1e11 ? number * 1_000_000 : size < 1e14 ? number * 1000 : size < 1e17 ? number : number / 1000
    }

    public var hasIntegerEventTime: Bool { features.contains { $0.name == eventTime && $0.type.isInteger } }

    /// A unit cannot be changed once it is set. Nil changes nothing.
    public mutating func setTimeUnit(_ unit: TimeUnit?) throws(HopsError) {
        guard let unit else { return }
        guard hasIntegerEventTime else {
            throw HopsError(.invalid, "a time unit needs an event time of the type int or bigint")
        }
        guard timeUnit ?? unit == unit else {
            throw HopsError(
                .conflict, "the event time of `\(name)` has the unit \(timeUnit?.rawValue ?? ""), not \(unit.rawValue)",
                hint: "convert the times, or create another version of the group")
        }
        timeUnit = unit
    }

    /// Validates the checks and replaces the earlier ones.
    public mutating func setChecks(_ given: [Check]) throws(HopsError) {
        guard given.count <= 1000 else { throw HopsError(.invalid, "a feature group has at most 1000 checks") }
        for check in given { _ = try CheckRule(parsing: check.rule, for: self) }
        checks = given.nonEmpty
    }

    public mutating func addFeature(_ field: Field, at time: Timestamp) throws(HopsError) {
        var feature = Feature(try Name.normalized(field.name, of: "feature"), field.type)
        guard type == .stored else {
            throw HopsError(
                .invalid, "cannot add a feature to the \(type.rawValue) group `\(name)`", hint: "create another version"
            )
        }
        guard !features.contains(where: { $0.name == feature.name }) else {
            throw HopsError(.conflict, "feature group `\(name)` already has a feature `\(feature.name)`")
        }
        guard features.count < 10000 else { throw HopsError(.invalid, "a feature group has at most 10000 features") }
        feature.added = time
        features.append(feature)
    }

    /// Nil removes the TTL.
    public mutating func setTTL(_ seconds: Int64?, at time: Timestamp) throws(HopsError) {
        guard seconds != ttlSeconds else { return }
        try checkTTL(seconds)
        let earlier = earlierTtls ?? []
        guard earlier.count < 1000 else {
            throw HopsError(.conflict, "the TTL of `\(name)` has changed 1000 times", hint: "create another version")
        }
        earlierTtls = earlier + [EarlierTTL(seconds: ttlSeconds, until: time)]
        ttlSeconds = seconds
    }

    /// The TTL that the group had at a time.
    public func ttlSeconds(at time: Timestamp) -> Int64? {
        guard let earlier = earlierTtls?.first(where: { $0.until > time }) else { return ttlSeconds }
        return earlier.seconds
    }

    /// Gives a feature a type that holds all values of its present one.
    public mutating func widen(_ field: Field, at time: Timestamp) throws(HopsError) {
        let place = try index(of: field.name)
        let old = features[place]
        guard old.type != field.type else { return }
        let change = "cannot change `\(old.name)` of `\(name)` from \(old.type) to \(field.type)"
        guard type == .stored else {
            throw HopsError(.conflict, "\(change): the group is \(type.rawValue)", hint: "create another version")
        }
        guard old.type.fits(in: field.type) else {
            throw HopsError(
                .conflict, "\(change): that is not a wider type of the same values",
                hint: "choose a larger type of number, such as decimal(38,9) for fractions, or create another version")
        }
        guard !identity.contains(old.name) || old.type.keepsText(as: field.type) else {
            throw HopsError(.conflict, "\(change): it identifies the rows", hint: FeatureType.keepsTextHint)
        }
        features[place].type = field.type
        features[place].widened = time
    }

    private func checkTTL(_ seconds: Int64?) throws(HopsError) {
        guard let seconds else { return }
        guard eventTime != nil else {
            throw HopsError(.invalid, "a TTL needs an event time", hint: "create the group with --event-time")
        }
        guard (1...31_536_000_000).contains(seconds) else {
            throw HopsError(.invalid, "the TTL must be between 1 second and 1000 years")
        }
    }

    private func index(of name: String) throws(HopsError) -> Int {
        let folded = Name.folded(name)
        guard let index = features.firstIndex(where: { $0.name == folded }) else {
            throw HopsError(
                .invalid, "feature group `\(self.name)` has no feature `\(name)`",
                hint: HopsError.hint(for: folded, among: features.map(\.name)))
        }
        return index
    }

    private func keyIndex(_ name: String) throws(HopsError) -> Int {
        guard let index = try? index(of: name) else {
            throw HopsError(
                .invalid, "the key `\(name)` is not a feature of `\(self.name)`",
                hint: "add it to --features, which has: " + features.prefix(20).map(\.name).joined(separator: ", "))
        }
        guard !features[index].type.isNested else {
            throw HopsError(.invalid, "feature `\(name)` of type \(features[index].type) cannot be a key")
        }
        return index
    }

    private mutating func add(_ given: Embedding) throws(HopsError) {
        var embedding = given
        embedding.name = try Name.normalized(given.name, of: "feature")
        let name = embedding.name
        guard (1...65536).contains(embedding.dimension) else {
            throw HopsError(.invalid, "the dimension of embedding `\(name)` must be between 1 and 65536")
        }
        guard !embeddings.contains(where: { $0.name == name }) else {
            throw HopsError(.invalid, "embedding `\(name)` is listed twice")
        }
        if !features.contains(where: { $0.name == name }) { features.append(Feature(name, .array(.float))) }
        guard [.array(.float), .array(.double)].contains(try feature(name).type) else {
            throw HopsError(.invalid, "embedding `\(name)` must have the type array<float> or array<double>")
        }
        embeddingIndex = EmbeddingIndex(features: embeddings + [embedding])
    }
}
