// SPDX-License-Identifier: Apache-2.0

/// Which files of one resolution go. Pure.
///
/// Clocks jump: what the time says counts only for files beyond those that a node without pause would have, so that a wrong clock
/// takes nothing away that a right one would have kept.
struct MetricRetention: Hashable, Sendable {
    struct File: Hashable, Sendable {
        /// Files are numbered as they were begun.
        var number: Int
        /// Seconds since 1970.
        var start: Int64
        var bytes: Int
    }

    let resolution: MetricResolution
    let bytesMax: Int
    static let filesMax = 1_000

    /// So many cover what is kept.
    var filesKept: Int { Int(resolution.keptSeconds / resolution.fileSeconds) + 1 }

    /// - Parameter files: by number.
    func removals(_ files: [File], now: Int64) -> [File] {
        let old = files.dropLast(filesKept).filter {
            $0.start + resolution.fileSeconds + resolution.keptSeconds <= now
        }
        let gone = Set(old.map(\.number))
        var left = files.filter { !gone.contains($0.number) }[...]
        var bytes = left.reduce(0) { $0 + $1.bytes }
        var removed = old
        // The last one is being written.
        while left.count > 1, bytes > bytesMax || left.count > Self.filesMax, let first = left.popFirst() {
            bytes -= first.bytes
            removed.append(first)
        }
        return removed
    }
}
