// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Model

/// A line that says how far a job is.
package struct JobProgress: Hashable {
    /// 0...100
    package var percent: Int?
    package var text: String?

    /// Nil for any other line.
    package init?(_ line: String) {
        let words = line.split(separator: " ", maxSplits: 2).map(String.init)
        guard words.first == "::progress", words.count > 1 else { return nil }
        let number = words[1].hasSuffix("%") ? String(words[1].dropLast()) : words[1]
        percent = Double(number).flatMap { $0.isFinite ? Int(min(100, max(0, $0))) : nil }
        text = percent == nil ? words.dropFirst().joined(separator: " ") : words.count > 2 ? words[2] : nil
        text = text.map { String($0.prefix(200)) }
    }
}

extension JobProgress {
    /// As it was told of a job.
    package init(_ job: JobView) {
        percent = job.progress
        text = job.progressText
    }
}
