// SPDX-License-Identifier: Apache-2.0
internal import BaseText
public import HopsModel

/// Settles what a file leaves open. Without an option, the reader detects the setting or reports the ambiguity.
public struct InputOptions: Codable, Hashable, Sendable {
    /// One character, or `tab`.
    public var delimiter: String?
    /// `.` or `,`
    public var decimal: String?
    /// A pattern such as `%d/%m/%Y` or `DD/MM/YYYY`, or `epoch`, `epoch-ms`, `epoch-us`, `epoch-ns` or `excel`.
    public var dateFormat: String?
    public var encoding: String?
    /// More spellings of a missing value. They also apply to strings.
    public var nulls: [String]?
    /// The unit of an integer event time. Without `dateFormat`, it also applies to numbers in time columns.
    public var timeUnit: TimeUnit?
    /// Skips the columns that the group does not have.
    public var ignoreUnknownColumns: Bool?
    /// Drops the digits below a microsecond.
    public var truncateTimes: Bool?
    /// Reads the rows of a CSV file that look like totals as data.
    public var keepTotals: Bool?
    /// An insert stores null for the features that a row does not name.
    public var missingAsNull: Bool?
    /// A fill skips the rows that the group does not have.
    public var ignoreUnknownRows: Bool?

    public init() {}

    func delimiterByte() throws -> UInt8? {
        guard let delimiter else { return nil }
        let names = ["tab": "\t", "\\t": "\t", "comma": ",", "semicolon": ";", "pipe": "|", "space": " "]
        let bytes = Array((names[delimiter.lowercased()] ?? delimiter).utf8)
        guard bytes.count == 1, ![10, 13, 34].contains(bytes[0]), !isDigit(bytes[0]), !isLetter(bytes[0]) else {
            throw HopsError(
                .invalid, "invalid delimiter `\(delimiter)`", hint: "use one character such as `;`, or `tab`")
        }
        return bytes[0]
    }

    func hasDecimalPoint() throws -> Bool? {
        guard let decimal else { return nil }
        guard let isPoint = [".": true, "point": true, "dot": true, ",": false, "comma": false][decimal] else {
            throw HopsError(.invalid, "invalid decimal separator `\(decimal)`", hint: "use `.` or `,`")
        }
        return isPoint
    }
}

/// The meaning of `--date-format`. Only the order of the parts matters, so one option covers dates and timestamps.
struct DateFormat {
    /// The places of the year, month and day among the three parts of a date.
    var order: (year: Int, month: Int, day: Int)?
    var allowsShortYear = false
    /// Nanoseconds in one unit, if a number is a time.
    var unit: Int?
    /// Microseconds from 1970 to the time that the number zero means.
    var origin = 0
    var truncates = false

    init(_ text: String?, unit fallback: TimeUnit? = nil) throws {
        guard let text else {
            if let fallback, fallback.padding == nil {
                unit = fallback == .nanoseconds ? 1 : Int(fallback.factor) * 1000
            }
            return
        }
        let units = ["epoch": 1_000_000_000, "epoch-ms": 1_000_000, "epoch-us": 1000, "epoch-ns": 1]
        unit = text == "excel" ? 86_400_000_000_000 : units[text == "%s" ? "epoch" : text]
        if text == "excel" { origin = -25569 * 86_400_000_000 }
        guard unit == nil else { return }
        var letters = Array(text.lowercased().utf8.filter(isLetter))
        allowsShortYear = !text.lowercased().containsBytes("yyyy")
        if text.containsBytes("%") {
            let pattern = text.replacingBytes("%F", with: "%Y%m%d").replacingBytes("%D", with: "%m%d%y")
            let meanings: [Character: UInt8] = ["Y": 121, "y": 121, "m": 109, "b": 109, "B": 109, "d": 100, "e": 100]
            letters = pattern.splitBytes(at: "%").compactMap { $0.drop { $0 == "-" }.first.flatMap { meanings[$0] } }
            allowsShortYear = pattern.containsBytes("%y")
        }
        let parts = letters.indices.filter { $0 == 0 || letters[$0] != letters[$0 - 1] }.map { letters[$0] }.prefix(3)
        guard let year = parts.firstIndex(of: 121), let month = parts.firstIndex(of: 109),
            let day = parts.firstIndex(of: 100)
        else {
            throw HopsError(
                .invalid, "invalid date format `\(text)`",
                hint: "use a pattern such as %d/%m/%Y or MM/DD/YY, or epoch, epoch-ms, epoch-us, epoch-ns or excel")
        }
        order = (year, month, day)
    }
}
