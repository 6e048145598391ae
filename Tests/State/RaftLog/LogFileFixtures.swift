// SPDX-License-Identifier: Apache-2.0

internal import Raft

@testable import RaftLog
@testable internal import Store

extension LogFile.Options {
    static func segments(_ bytes: Int) -> Self {
        var options = Self()
        options.segmentBytes = bytes
        return options
    }
}

/// `count` commands from `first` on, each payload distinct and free of zero bytes.
func commands(from first: UInt64, count: Int, term: UInt64 = 1, bytes: Int = 20) -> [Entry] {
    (0..<UInt64(count)).map { offset in
        let index = first + offset
        let payload = (0..<bytes).map { UInt8(1 + (index &* 31 &+ UInt64($0) &* 7 &+ term) % 255) }
        return Entry(index: index, term: term, kind: .command, payload: payload)
    }
}

/// Everything the log holds.
func allEntries(_ log: LogFile) throws -> [Entry] {
    try log.entries(log.extent.firstIndex..<log.extent.last.index + 1, bytesMax: .max)
}
