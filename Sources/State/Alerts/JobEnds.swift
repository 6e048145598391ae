// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// Where the end of a job stands in the timeline: an entry of the log, and the order within it.
public struct JobEndPlace: Hashable, Comparable, Codable, Sendable {
    public var index: UInt64
    public var sub: Int

    public init(index: UInt64, sub: Int) {
        self.index = index
        self.sub = sub
    }

    public static func < (left: Self, right: Self) -> Bool {
        left.index != right.index ? left.index < right.index : left.sub < right.sub
    }
}

/// How a job ended, for those who are told of it.
public struct JobEnd: Hashable, Sendable {
    public var place: JobEndPlace
    public var at: Timestamp
    public var key: ObjectKey
    public var state: JobState
    /// Why, in words.
    public var detail: String?
    /// Nil once it was deleted.
    public var job: JobRow?
}

/// How far somebody has heard of ends of jobs.
public struct ToldJobs: Hashable, Codable, Sendable {
    public var target: String
    public var place: JobEndPlace

    public init(target: String, place: JobEndPlace) {
        self.target = target
        self.place = place
    }
}

extension StateView {
    /// Who is told of ends of jobs, and of which one last.
    public func jobListeners() throws -> [(target: NotifyTargetRow, place: JobEndPlace)] {
        var places: [String: JobEndPlace] = [:]
        for row in try db.rows("SELECT target, log_index, sub FROM notify_jobs") {
            places[row.text("target")] = JobEndPlace(index: row.index("log_index"), sub: row.integer("sub"))
        }
        guard !places.isEmpty else { return [] }
        var listeners: [(target: NotifyTargetRow, place: JobEndPlace)] = []
        for target in try notifyTargets() {
            if let place = places[target.name] { listeners.append((target: target, place: place)) }
        }
        return listeners
    }

    /// In the order they ended. The timeline knows them also when they were deleted at once.
    public func jobEnds(after place: JobEndPlace, limit: Int) throws -> [JobEnd] {
        let rows = try db.rows(
            """
            SELECT * FROM timeline WHERE (log_index, sub) > (?, ?) AND kind = 'job' AND actor IS NULL
            ORDER BY log_index, sub LIMIT ?
            """, [Int64(bitPattern: place.index), place.sub, limit])
        var ends: [JobEnd] = []
        for row in rows {
            guard let state = JobState(rawValue: row.text("what")), state.isEnded else { continue }
            let key = ObjectKey(namespace: row.text("namespace"), name: row.text("name"))
            ends.append(
                JobEnd(
                    place: JobEndPlace(index: row.index("log_index"), sub: row.integer("sub")), at: row.time("at"),
                    key: key, state: state, detail: row.optionalText("detail"), job: try job(key)))
        }
        return ends
    }
}
