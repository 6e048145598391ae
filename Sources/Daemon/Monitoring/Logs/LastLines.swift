// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model

/// Of what is stored, the last lines of all sources together; then what is followed.
actor LastLines {
    private let reader: LogReader
    private let count: Int
    private let memory: LogMemory?
    private var isPast = false
    private var unsent: ArraySlice<AppLogLine> = []

    private init(_ count: Int, _ lines: LogLines, share: String?) {
        memory = LogMemory(of: share)
        self.count = count
        reader = LogReader(lines)
    }

    /// - Parameter lines: by time.
    static func last(_ count: Int, of lines: LogLines, share: String?) -> LogLines {
        let last = LastLines(count, lines, share: share)
        return AsyncThrowingStream { try await last.next() }
    }

    private func next() async throws -> [AppLogLine]? {
        if !isPast {
            unsent = try await stored()[...]
            isPast = true
        } else if unsent.isEmpty {
            unsent = []
            memory?.release()
            return try await reader.next()
        }
        defer { unsent = unsent.dropFirst(1_024) }
        return Array(unsent.prefix(1_024))
    }

    private func stored() async throws -> [AppLogLine] {
        var notices: [AppLogLine] = [], held: [AppLogLine] = []
        while let batch = try await reader.next(), !batch.isEmpty {
            notices += batch.filter { $0.notice != nil }
            held += batch.filter { $0.notice == nil }
            try memory?.add(batch)
            guard held.count > count + max(1_024, count / 8) else { continue }
            held.removeFirst(held.count - count)
            memory?.release()
            try memory?.add(held)
        }
        return notices + held.suffix(count)
    }
}
