// SPDX-License-Identifier: Apache-2.0
internal import Raft
internal import Synchronization

/// A member's newest committed entries. All its observers request the same ones, and each read of the log file would
/// delay the thread that also syncs the member's writes.
final class RecentEntries: Sendable {
    private struct Tail {
        /// Consecutive.
        var entries: [Entry] = []
        var bytes: Int = 0
    }

    /// Less than one answer of `EntryFeed`.
    static let bytesMax: Int = 256 << 10
    static let countMax: Int = 1_024

    private let tail: Mutex<Tail> = Mutex(Tail())

    /// Starts again unless `batch` follows the last entry.
    func append(_ batch: [Entry]) {
        guard let first = batch.first else { return }
        tail.withLock { tail in
            if tail.entries.last.map({ $0.index + 1 }) != first.index { tail = Tail() }
            tail.entries += batch
            tail.bytes += batch.reduce(0) { $0 + $1.payload.count }
            var dropped = 0
            while tail.bytes > Self.bytesMax || tail.entries.count - dropped > Self.countMax {
                tail.bytes -= tail.entries[dropped].payload.count
                dropped += 1
            }
            tail.entries.removeFirst(dropped)
        }
    }

    /// Nil unless the whole range is here.
    func entries(in range: Range<UInt64>) -> [Entry]? {
        tail.withLock { tail in
            guard let first = tail.entries.first?.index, range.lowerBound >= first,
                range.upperBound - first <= UInt64(tail.entries.count)
            else { return nil }
            return Array(tail.entries[Int(range.lowerBound - first)..<Int(range.upperBound - first)])
        }
    }
}
