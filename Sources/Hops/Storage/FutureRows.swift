// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel

/// The online store keeps one row for each key: the one with the greatest event time. If that time is in the future, the
/// row's JSON also lists the rows that are valid until then, so reads follow the clock without a job.
extension OnlineRow {
    /// A list of `[EVENT TIME, ROW]`, oldest first. A null row stands for all rows that did not fit.
    fileprivate static let earlierMember = "_hops_earlier"
    fileprivate static let earlierMax = 256
    /// A row can be written during a read, or by a machine whose clock is ahead of the reader's.
    private static let toleranceMicroseconds: Int64 = 60_000_000

    enum Version {
        case row(eventTime: Int64, object: Value)
        case absent
        /// The group must be loaded again: its list has ended, or an old row has none.
        case unknown
    }

    /// The row of this key that is valid at a time. An online-only row has no history, so it is valid immediately.
    func version(at time: Int64) throws -> Version {
        let object = try Value(json: json)
        guard eventTime > time, !isOnlineOnly else { return .row(eventTime: eventTime, object: object) }
        guard let earlier = object[Self.earlierMember]?.list?.compactMap(\.list) else {
            let isNear = eventTime <= Timestamp.now.microseconds + Self.toleranceMicroseconds
            return isNear ? .row(eventTime: eventTime, object: object) : .unknown
        }
        guard let pair = earlier.last(where: { $0.first?.integer ?? .max <= time }), let start = pair[0].integer else {
            return .absent
        }
        return pair.last?.members == nil ? .unknown : .row(eventTime: start, object: pair[1])
    }
}

/// Merges the rows of each key into its last one. They arrive sorted by key and event time.
struct FutureRowMerger {
    private let now: Int64
    private var pending: OnlineRow?
    private var earlier: [[UInt8]] = []
    private(set) var hasFutureRows = false

    init(now: Int64) { self.now = now }

    /// - Parameter row: nil after the last row.
    /// - Returns: the row of the previous key, if `row` has another one.
    mutating func next(_ row: OnlineRow?) -> OnlineRow? {
        defer { pending = row }
        guard var previous = pending else { return nil }
        if let row, row.eventTime > now, row.key.utf8.elementsEqual(previous.key.utf8) {
            guard earlier.count <= OnlineRow.earlierMax else { return nil }
            let json = earlier.count < OnlineRow.earlierMax ? previous.json : Array("null".utf8)
            earlier.append(Array("[\(previous.eventTime),".utf8) + json + Array("]".utf8))
            return nil
        }
        guard previous.eventTime > now else { return previous }
        previous.json.removeLast()
        previous.json += ",\"\(OnlineRow.earlierMember)\":[".utf8
        previous.json += earlier.joined(separator: ",".utf8)
        previous.json += "]}".utf8
        (earlier, hasFutureRows) = ([], true)
        return previous
    }
}

extension StoreContext {
    /// A file that exists while a group may have future rows. Without it, an insert need not read the group's history.
    func futureRowsPath(of group: FeatureGroup) -> String { store.directory(of: group) + "/future-rows" }

    /// Adds the history of the changed keys if the group has future rows, because their lists are then written again.
    /// - Parameter changed: a query for the rows that the online store lacks.
    func addingHistory(to changed: String, of group: FeatureGroup, at head: Int64, now: Int64) throws -> String {
        guard let time = group.eventMicrosecondsSQL(), group.identity != group.primaryKey else { return changed }
        let all = try relation(of: group, asOf: head, withCommit: true)
        let searched = Files.exists(futureRowsPath(of: group)) ? all : changed
        guard try !engine.run("SELECT 1 AS one FROM (\(searched)) WHERE \(time) > \(now) LIMIT 1").isEmpty else {
            Files.remove(futureRowsPath(of: group))
            return changed
        }
        return "SELECT * FROM (\(all)) SEMI JOIN (\(changed)) USING (\(group.primaryKey.sqlNames))"
    }

    /// The rows that are valid at a time.
    /// - Parameter stored: the online rows of `keys`.
    func versions(of stored: [OnlineRow?], in group: FeatureGroup, keys: [String], at time: Int64) throws -> [OnlineRow
        .Version]
    {
        func read(_ rows: [OnlineRow?]? = nil) throws -> [OnlineRow.Version] {
            try (rows ?? store.online.read(group, keys: keys)).map { try $0?.version(at: time) ?? .absent }
        }
        func isComplete(_ versions: [OnlineRow.Version]) -> Bool {
            !versions.contains { if case .unknown = $0 { true } else { false } }
        }
        var versions = try read(stored)
        if isComplete(versions) { return versions }
        // Only the first of several readers loads the group.
        try ensureReaderLock()
        let path = store.directory(of: group) + "/reload.lock"
        try Files.ensureDirectory(path)
        let lock = try Files.lock(path)
        defer { withExtendedLifetime(lock) {} }
        versions = try read()
        if isComplete(versions) { return versions }
        try syncOnline(group, fromStart: true)
        return try read()
    }
}
