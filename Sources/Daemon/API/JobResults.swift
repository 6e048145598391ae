// SPDX-License-Identifier: Apache-2.0
internal import Model

/// `GET /v1/jobs/{name}/results`: how each copy of a job ended, and what it said with `::result TEXT`.
///
/// Read from the output when somebody asks, and so kept as long as that is.
struct JobResults: Hashable, Codable, Sendable {
    struct Copy: Hashable, Codable, Sendable {
        /// From 1 on, as in `HIVEMIND_REPLICA`.
        var copy: Int
        /// Its last try: what an earlier one said does not count.
        var task: String
        /// Nil until it has ended.
        var exitCode: Int?
        /// Of its last such line; nil without one.
        var result: String?
        /// The line was longer than `bytesMax`.
        var truncated = false
    }

    /// Of one result.
    static let bytesMax = 4096
    static let mark = "::result "

    /// Its id.
    var job: String
    var state: JobState
    /// That it has in all.
    var copies: Int
    /// Those that have begun, by their numbers.
    var items: [Copy]
    /// Why results may be missing, as a node that does not answer.
    var notices: [String] = []

    /// - Parameter lines: of each task in the order it wrote them.
    mutating func take(_ lines: [AppLogLine]) {
        for line in lines {
            if let notice = line.notice {
                if !notices.contains(notice) { notices.append(notice) }
            } else if line.text.utf8.starts(with: Self.mark.utf8),
                let index = items.firstIndex(where: { $0.task == line.task.raw })
            {
                let bytes = Array(line.text.utf8.dropFirst(Self.mark.utf8.count))
                var end = min(bytes.count, Self.bytesMax)
                // Not within a character.
                while end < bytes.count, bytes[end] & 0xc0 == 0x80 { end -= 1 }
                items[index].result = String(decoding: bytes[..<end], as: UTF8.self)
                items[index].truncated = end < bytes.count
            }
        }
    }
}
