// SPDX-License-Identifier: Apache-2.0
import Foundation

/// Megabytes (10^6) of a process; NaN where the kernel does not say.
struct Memory {
    let resident: Double
    /// The part of `resident` that no file is behind.
    let anonymous: Double
    let proportional: Double

    init(_ pid: pid_t) {
        resident = Self.megabytes("Rss:", in: "/proc/\(pid)/smaps_rollup")
        anonymous = Self.megabytes("RssAnon:", in: "/proc/\(pid)/status")
        proportional = Self.megabytes("Pss:", in: "/proc/\(pid)/smaps_rollup")
    }

    private static func megabytes(_ label: String, in file: String) -> Double {
        guard let text = try? String(contentsOfFile: file, encoding: .utf8) else { return .nan }
        for line in text.split(separator: "\n") where line.hasPrefix(label) {
            let words = line.split(whereSeparator: \.isWhitespace)
            if words.count >= 2, let kibibytes = Double(words[1]) { return kibibytes * 1024 / 1e6 }
        }
        return .nan
    }

    /// Of a daemon that is left alone for 12 s from now on: it looks every 5 s whether it was idle, and then gives back what
    /// only its work needed.
    static func settled(_ pid: pid_t) -> Memory {
        sleep(12)
        return Memory(pid)
    }
}

extension Report {
    /// - Parameter aim: of RSS.
    func rows(_ what: String, _ memories: [Memory], aim: String) {
        row("\(what), RSS", unit: "MB", ours: Samples(memories.map { $0.resident }), aim: aim)
        row("\(what), of that RssAnon", unit: "MB", ours: Samples(memories.map { $0.anonymous }))
        row("\(what), PSS", unit: "MB", ours: Samples(memories.map { $0.proportional }))
    }
}
