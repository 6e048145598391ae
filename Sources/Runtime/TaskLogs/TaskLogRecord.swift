// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Idioms
internal import Model

/// One record of a log file: `<RFC 3339 with nanoseconds> <stdout|stderr> <F|P> <text>`.
struct TaskLogRecord {
    /// Where the tag stands: 30 bytes of time, a space, 6 of stream, a space.
    static let tagOffset = 38

    var at: Timestamp
    var stream: TaskLogLine.Stream
    /// The stream's next record goes on with this line.
    var isPartial: Bool
    /// False for `P`, and for `F-`, which ends a stream in the middle of a line.
    var hasNewline: Bool
    var text: ArraySlice<UInt8>

    /// - Parameter bytes: without the line end. Nil for what no writer of ours has written.
    init?(_ bytes: ArraySlice<UInt8>) {
        let start = bytes.startIndex
        guard bytes.count >= Self.tagOffset + 2, let tag = Self.tag(bytes) else { return nil }
        guard let at = bytes[start..<start + 30].withUnsafeBytes({ Timestamp(utf8: $0) }) else { return nil }
        self.at = at
        (stream, isPartial) = tag
        hasNewline = !tag.isPartial && bytes[start + Self.tagOffset + 1] != UInt8(ascii: "-")
        text = bytes[(start + Self.tagOffset + 2)...]
    }

    /// Stream and kind without the cost of reading the time.
    static func tag(_ bytes: ArraySlice<UInt8>) -> (stream: TaskLogLine.Stream, isPartial: Bool)? {
        let start = bytes.startIndex
        guard bytes.count > tagOffset, bytes[start + 30] == UInt8(ascii: " ") else { return nil }
        let partial = bytes[start + tagOffset] == UInt8(ascii: "P")
        guard partial || bytes[start + tagOffset] == UInt8(ascii: "F") else { return nil }
        // stdout and stderr differ in the fourth letter.
        switch bytes[start + 34] {
        case UInt8(ascii: "o"): return (.stdout, partial)
        case UInt8(ascii: "e"): return (.stderr, partial)
        default: return nil
        }
    }
}

/// Joins the records of a line. A line is cut at `lineBytesMax`, so that a stream without line ends stays bounded.
struct TaskLogJoiner {
    static let lineBytesMax = 1 << 20

    /// A whole line, as it was written.
    struct Line {
        var at: Timestamp
        var stream: TaskLogLine.Stream
        var text: ArraySlice<UInt8>
        var hasNewline: Bool = false
    }

    private var pending: [TaskLogLine.Stream: (at: Timestamp, text: [UInt8])] = [:]

    /// No line has begun that lacks its end.
    var isEmpty: Bool { pending.isEmpty }

    mutating func take(_ record: TaskLogRecord) -> Line? {
        // Nearly all lines are of one record.
        if !record.isPartial, pending.isEmpty {
            return Line(at: record.at, stream: record.stream, text: record.text, hasNewline: record.hasNewline)
        }
        var line = pending.removeValue(forKey: record.stream) ?? (record.at, [])
        line.text += record.text
        if record.isPartial, line.text.count < Self.lineBytesMax {
            pending[record.stream] = line
            return nil
        }
        return Line(at: line.at, stream: record.stream, text: line.text[...], hasNewline: record.hasNewline)
    }

    /// What lacks its end: the writer is still at it, or was killed.
    mutating func rest() -> [Line] {
        defer { pending = [:] }
        return pending.map { Line(at: $1.at, stream: $0, text: $1.text[...]) }.sorted(on: \.at)
    }
}

extension TaskLogLine {
    init(_ line: TaskLogJoiner.Line) {
        if let text = String(validating: line.text, as: UTF8.self) {
            self.init(at: line.at, stream: line.stream, text: text)
        } else {
            self.init(
                at: line.at, stream: line.stream, text: String(utf8: line.text),
                bytes: Data(line.text).base64EncodedString())
        }
        if !line.hasNewline { partial = true }
    }
}
