// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import DaemonVerbs
internal import FoundationEssentials
internal import Model
internal import OfflineTools

/// What the verbs of `admin log` share: the log of a data directory, read and as text.
enum AdminLog {
    static func read(_ options: OfflineOptions, _ output: Output, records: Int) throws -> LogReport {
        try DaemonFault.translating {
            try LogReport.read(dataDirectory: options.directory(output.terminal), records: records)
        }
    }

    static func json(_ report: LogReport) throws -> [UInt8] { Array(try JSON.encode(report)) }

    static func show(_ report: LogReport, _ output: Output) throws {
        try output.show(json: try json(report), names: report.segments.map(\.file)) { style in
            block(report).rendered(style)
        }
    }

    static func addVerdict(_ report: LogReport, to block: inout Block) {
        let (word, paint): (String, Paint) =
            switch report.verdict {
            case "clean": ("clean", .good)
            case "torn_tail": ("torn tail", .busy)
            default: ("damaged", .bad)
            }
        block.add("log", report.directory)
        block.add("verdict", "\(word): \(report.summary)", paint)
        if report.verdict == "torn_tail", let place = report.place, let segment = place.segment {
            block.add("torn at", "segment \(segment) byte \(place.offset ?? 0): \(place.problem)")
        }
    }

    private static func block(_ report: LogReport) -> Block {
        var block = Block()
        addVerdict(report, to: &block)
        if let base = report.base, let last = report.last {
            let span = last.index - base.index
            block.add(
                "entries", span == 0 ? "none after \(base.index)" : "\(base.index + 1) to \(last.index) (\(span))")
            block.add("last term", last.term)
        }
        if let state = report.hardState {
            block.add("term", state.term)
            block.add("vote", state.vote.map { "\($0)" } ?? "none")
            block.add("commit", "at least \(state.commit)")
        }
        block.add("records", report.recordsFound)
        block.add("Segments", segments(report))
        block.add(
            "Terms",
            Table(
                [.right("TERM"), .right("FROM")],
                report.terms.map { [Cell($0.term), Cell($0.index)] }))
        block.add(
            "Memberships",
            Table(
                [.right("FROM"), "VOTERS", "LEARNERS", "REMOVED"],
                report.memberships.map { [Cell($0.index), list($0.voters), list($0.learners), list($0.removed)] }))
        block.add("Records", records(report))
        return block
    }

    private static func segments(_ report: LogReport) -> Table {
        Table(
            ["FILE", "STATE", .right("ENTRIES"), "INDEXES", "TERMS", .right("USED")],
            report.segments.map { segment in
                [
                    Cell(segment.file),
                    Cell(segment.isReset ? "\(segment.state), reset" : segment.state, paint(segment.state)),
                    Cell(segment.entries), range(segment.firstIndex, segment.lastIndex),
                    range(segment.firstTerm, segment.lastTerm),
                    Cell("\(Format.bytes(Int64(segment.usedBytes))) of \(Format.bytes(Int64(segment.bytes)))"),
                ]
            })
    }

    private static func records(_ report: LogReport) -> Table {
        Table(
            [
                .right("SEGMENT"), .right("BYTE"), .right("SIZE"), "KIND",
                .right("TERM"), "INDEXES", "ALSO",
            ],
            report.records.map { record in
                var also: [String] = []
                if let from = record.truncateFrom { also.append("truncates the log from index \(from)") }
                if let state = record.hardState {
                    also.append(
                        "term \(state.term), vote \(state.vote.map { "\($0)" } ?? "none"), commit \(state.commit)")
                }
                let last = record.entries > 0 ? record.firstIndex + UInt64(record.entries) - 1 : nil
                return [
                    Cell(record.segment), Cell(record.offset), Cell(record.bytes), Cell(record.kind), Cell(record.term),
                    range(last == nil ? nil : record.firstIndex, last), Cell(also.joined(separator: "; ")),
                ]
            })
    }

    private static func range(_ first: UInt64?, _ last: UInt64?) -> Cell {
        guard let first, let last else { return Cell("-", .dim) }
        return Cell(first == last ? "\(first)" : "\(first)-\(last)")
    }

    private static func list(_ ids: [UInt64]) -> Cell {
        ids.isEmpty ? Cell("-", .dim) : Cell(ids.map { "\($0)" }.joined(separator: " "))
    }

    private static func paint(_ state: String) -> Paint {
        switch state {
        case "spare", "void": .dim
        case "damaged", "unread": .bad
        default: .plain
        }
    }
}
