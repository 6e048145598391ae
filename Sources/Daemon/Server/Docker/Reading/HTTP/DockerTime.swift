// SPDX-License-Identifier: Apache-2.0
internal import BaseText
package import Model

package enum DockerTime {
    private static let units: [String: Double] = [
        "ns": 1e-6, "us": 1e-3, "ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000,
    ]

    /// Reads Unix seconds, an RFC 3339 time or date, or a duration before `now` such as `1h30m`.
    package static func parse(_ text: String, now: Timestamp) throws -> Timestamp {
        let parts: [String] = text.splitBytes(at: ".", omittingEmpty: false)
        if (1...2).contains(parts.count), let seconds = Int64(parts[0]), seconds.magnitude < 1 << 40,
            let fraction = UInt16((parts.dropFirst().joined() + "000").prefix(3))
        {
            return Timestamp(milliseconds: seconds * 1000 + Int64(fraction))
        }
        for suffix in ["", "Z", "T00:00:00Z"] {
            if let time = Timestamp(text + suffix) { return time }
        }
        var rest: Substring = text[...]
        var total: Double = 0
        repeat {
            let digits: Substring = rest.prefix { !$0.isLetter }
            let unit: Substring = rest[digits.endIndex...].prefix { $0.isLetter }
            guard let count = Double(digits), let factor = units[String(unit)], abs(count * factor) < 1e13 else {
                throw DockerError(
                    400, "invalid time \(Validation.shown(text)): use Unix seconds, RFC 3339 or a duration such as 10m")
            }
            total += count * factor
            rest = rest[unit.endIndex...]
        } while !rest.isEmpty
        return now + -Int64(total)
    }
}
