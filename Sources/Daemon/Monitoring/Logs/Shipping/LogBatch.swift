// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Model

/// Who wrote lines.
struct LineSource: Hashable, Sendable {
    var node: String
    var task: TaskID
    var app: ObjectKey
    var service: String
    var replica: Int?
}

/// Lines, or spans of traces, that are sent at once.
struct LogBatch: Sendable {
    /// Of one source, in its order.
    struct Part: Sendable {
        var source: LineSource
        var lines: [TaskLogLine]
        /// Which line of its log the first is.
        var first: Int64

        /// Lines have milliseconds, and targets take two of the same time and text for one. So each has its own, the same
        /// whenever it is sent, in the order of the lines.
        func nanoseconds(_ index: Int) -> Int64 {
            let number = UInt64(bitPattern: first + Int64(index)) &+ StableHash.of(source.task.raw.utf8)
            return lines[index].at.milliseconds * 1_000_000 + Int64(number % 1_000_000)
        }
    }

    /// Targets refuse longer lines: Loki those above 256 KiB.
    static let lineBytesMax = 200 << 10

    private(set) var parts: [Part] = []
    private(set) var bytes = 0
    private(set) var count = 0
    /// In the place of lines.
    var spans: [TraceSpan] = [] {
        didSet { count = spans.count }
    }
    /// The node whose spans they are.
    var node = ""

    /// Since when it waits.
    var oldest: Timestamp? {
        spans.first.map { Timestamp(milliseconds: $0.end / 1_000_000) } ?? parts.compactMap { $0.lines.first?.at }.min()
    }

    mutating func add(_ lines: [TaskLogLine], first: Int64, of source: LineSource) {
        guard !lines.isEmpty else { return }
        let lines = lines.map { line in
            guard line.text.utf8.count > Self.lineBytesMax else { return line }
            var line = line
            line.text = Self.cut(line.text, to: Self.lineBytesMax)
            return line
        }
        parts.append(Part(source: source, lines: lines, first: first))
        // What stands around a line in a request is some 60 bytes.
        bytes += lines.reduce(0) { $0 + $1.text.utf8.count + 60 }
        count += lines.count
    }

    /// Ends with a whole character and with how much is missing.
    static func cut(_ text: String, to bytesMax: Int) -> String {
        guard text.utf8.count > bytesMax else { return text }
        var end = text.utf8.index(text.startIndex, offsetBy: bytesMax)
        while end > text.startIndex, end.samePosition(in: text.unicodeScalars) == nil {
            end = text.utf8.index(before: end)
        }
        return "\(text[..<end])… (\(plural(text.utf8[end...].count, "more byte")))"
    }
}
