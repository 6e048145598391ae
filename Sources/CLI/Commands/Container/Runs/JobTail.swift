// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model

/// The last lines of each copy of a job, of all that pass by.
struct JobTail {
    struct Entry {
        var place: Int
        var line: AppLogLine
        var json: [UInt8]
    }

    /// Older lines are dropped so many at a time.
    private static let slack = 1_024

    private let count: Int
    private var kept: [TaskID: [Entry]] = [:]
    private var added = 0

    /// - Parameter count: for each copy, 0 or more.
    init(count: Int) { self.count = count }

    mutating func add(_ line: AppLogLine, json: [UInt8]) {
        kept[line.task, default: []].append(Entry(place: added, line: line, json: json))
        added += 1
        let held: Int = kept[line.task]?.count ?? 0
        if held - count >= Self.slack { kept[line.task]?.removeFirst(Self.slack) }
    }

    /// In the order in which they came.
    var entries: [Entry] {
        var all: [Entry] = []
        for ofCopy in kept.values { all.append(contentsOf: ofCopy.suffix(count)) }
        return all.sorted { $0.place < $1.place }
    }
}
