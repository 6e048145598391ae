// SPDX-License-Identifier: Apache-2.0

/// Tells progress from a stall in restic's output. Restic repeats `[1:20] 12.50%  5 / 40 packs repacked` with a new time also
/// while nothing moves.
struct ResticProgress {
    private var last: ArraySlice<UInt8> = []

    /// Whether `output` has a line that differs from the one before in more than its time.
    mutating func advances(with output: [UInt8]) -> Bool {
        var advances = false
        for line in output.split(separator: UInt8(ascii: "\n")) {
            let text = line.first == UInt8(ascii: "[") ? line.drop { $0 != UInt8(ascii: "]") } : line
            if text != last { advances = true }
            last = text
        }
        return advances
    }
}
