// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import Model

/// `500ms`, `10s`, `1m30s`, `2h`, `7d`.
package enum DurationParser {
    package static func milliseconds(_ text: String, flag: String) throws(CLIError) -> Int64 {
        do {
            return try DurationText.milliseconds(text)
        } catch {
            throw .usage(
                "\(flag) `\(text)`: \(error.why)", hint: "use a number and a unit, such as 500ms, 10s, 1m30s, 2h or 7d")
        }
    }

    /// A moment: RFC 3339, or a duration counted back from now.
    package static func since(_ text: String, now: Timestamp, flag: String = "--since") throws(CLIError) -> Timestamp {
        if let moment = Timestamp(text) { return moment }
        do {
            return now + -(try milliseconds(text, flag: flag))
        } catch {
            throw .usage(error.message, hint: "use a duration such as 10m, or a timestamp such as 2026-03-01T12:30:00Z")
        }
    }
}
