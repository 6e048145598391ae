// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model

/// Of what is stored, the last lines of all sources together; then what is followed.
actor LastLines {
    private let reader: LogReader
    private let count: Int
    private var isPast = false

    private init(_ count: Int, _ lines: LogLines) {
        self.count = count
        reader = LogReader(lines)
    }

    /// - Parameter lines: by time.
    static func last(_ count: Int, of lines: LogLines) -> LogLines {
        let last = LastLines(count, lines)
        return AsyncThrowingStream { try await last.next() }
    }

    private func next() async throws -> [AppLogLine]? {
        if isPast { return try await reader.next() }
        var notices: [AppLogLine] = [], held: [AppLogLine] = []
        while let batch = try await reader.next(), !batch.isEmpty {
            notices += batch.filter { $0.notice != nil }
            held += batch.filter { $0.notice == nil }
            if held.count > 2 * count { held.removeFirst(held.count - count) }
        }
        isPast = true
        return notices + held.suffix(count)
    }
}
