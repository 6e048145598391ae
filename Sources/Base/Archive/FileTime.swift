// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// The modification time of a file.
struct FileTime: Hashable {
    /// Since 1970, rounded down.
    var seconds: Int64
    var nanoseconds = 0

    private static let second = 1_000_000_000

    /// Access and modification time, as `utimensat` takes them.
    var pair: [timespec] { Array(repeating: timespec(tv_sec: Int(seconds), tv_nsec: nanoseconds), count: 2) }

    /// A decimal number, as in a pax record: half a second before 1970 is `-0.500000000`.
    var text: String {
        guard nanoseconds > 0 else { return "\(seconds)" }
        let fraction = String(Self.second + (seconds < 0 ? Self.second - nanoseconds : nanoseconds)).dropFirst()
        return seconds < 0 ? "-\(-(seconds + 1)).\(fraction)" : "\(seconds).\(fraction)"
    }
}

extension FileTime {
    init?(text: [UInt8]) {
        let whole = text.prefix { $0 != UInt8(ascii: ".") }
        let digits = (text.dropFirst(whole.count + 1) + repeatElement(UInt8(ascii: "0"), count: 9)).prefix(9)
        guard let seconds = Int64(String(decoding: whole, as: UTF8.self)), seconds > .min,
            let fraction = Int(String(decoding: digits, as: UTF8.self)), fraction >= 0
        else { return nil }
        if text.first == UInt8(ascii: "-"), fraction > 0 {
            self.init(seconds: seconds - 1, nanoseconds: Self.second - fraction)
        } else {
            self.init(seconds: seconds, nanoseconds: fraction)
        }
    }
}
