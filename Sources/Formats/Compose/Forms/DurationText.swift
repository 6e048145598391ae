// SPDX-License-Identifier: Apache-2.0

/// Durations: `1m30s`, `500ms`, `1.5h`, up to weeks. A number alone is none, but for 0.
enum DurationText {
    private static let nanoseconds: [Substring: Double] = [
        "ns": 1, "us": 1e3, "µs": 1e3, "μs": 1e3, "ms": 1e6, "s": 1e9, "m": 60e9, "h": 3600e9, "d": 86400e9,
        "w": 604800e9,
    ]

    static func read(_ text: String) -> Duration? {
        if text == "0" { return .zero }
        var total = 0.0
        var rest = text[...]
        guard !rest.isEmpty else { return nil }
        while !rest.isEmpty {
            let digits = rest.prefix { $0.isASCII && ($0.isNumber || $0 == ".") }
            rest = rest.dropFirst(digits.count)
            let unit = rest.prefix { !$0.isNumber && $0 != "." }
            rest = rest.dropFirst(unit.count)
            guard let number = Double(digits), let size = nanoseconds[unit] else { return nil }
            total += number * size
        }
        return total < 9e18 ? .nanoseconds(Int64(total.rounded())) : nil
    }

    /// As Go writes them: `1h0m0s`, `1m30s`, `1.5s`, `500ms`.
    static func write(_ duration: Duration) -> String {
        let (seconds, attoseconds) = duration.components
        let nanoseconds = attoseconds / 1_000_000_000
        if seconds == 0 {
            switch nanoseconds {
            case 0: return "0s"
            case ..<1_000: return "\(nanoseconds)ns"
            case ..<1_000_000: return fraction(nanoseconds, of: 1_000) + "µs"
            default: return fraction(nanoseconds, of: 1_000_000) + "ms"
            }
        }
        let (hours, minutes) = (seconds / 3600, seconds / 60 % 60)
        let rest = fraction(seconds % 60 * 1_000_000_000 + nanoseconds, of: 1_000_000_000) + "s"
        return hours > 0 ? "\(hours)h\(minutes)m\(rest)" : minutes > 0 ? "\(minutes)m\(rest)" : rest
    }

    private static func fraction(_ amount: Int64, of unit: Int64) -> String {
        guard amount % unit != 0 else { return String(amount / unit) }
        var digits = String(String(amount % unit + unit).dropFirst())
        while digits.last == "0" { digits.removeLast() }
        return "\(amount / unit).\(digits)"
    }
}
