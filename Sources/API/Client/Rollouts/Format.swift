// SPDX-License-Identifier: Apache-2.0
package import Model

/// Values as a person reads them. `Console` adds those that only the CLI shows.
package enum Format {
    package static func duration(seconds: Int64) -> String {
        switch seconds {
        case ..<120: "\(seconds)s"
        case ..<7200: "\(seconds / 60)m"
        case ..<172_800: "\(seconds / 3600)h"
        default: "\(seconds / 86_400)d"
        }
    }

    /// `512 B`, `1.5 MiB`.
    package static func bytes(_ count: Int64) -> String {
        guard count >= 1024 else { return "\(count) B" }
        var unit = 0
        var scale: Int64 = 1024
        let units = ["KiB", "MiB", "GiB", "TiB", "PiB"]
        while unit + 1 < units.count, count / scale >= 1024 {
            scale *= 1024
            unit += 1
        }
        let tenths = (count / scale) * 10 + (count % scale) * 10 / scale
        return tenths % 10 == 0 ? "\(tenths / 10) \(units[unit])" : "\(tenths / 10).\(tenths % 10) \(units[unit])"
    }

    /// `34 of 120 MiB`, `1.2 of 3 MiB`: both in the unit of the whole.
    package static func share(_ part: Int64, of whole: Int64) -> String {
        let unit = bytes(whole).split(separator: " ").last.map(String.init) ?? "B"
        guard let power = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"].firstIndex(of: unit) else { return bytes(part) }
        let scale = Int64(1) << (10 * Int64(power))
        func number(_ count: Int64) -> String {
            let tenths = count % scale * 10 / scale
            return whole / scale >= 10 || tenths == 0 ? "\(count / scale)" : "\(count / scale).\(tenths)"
        }
        return "\(number(part)) of \(number(whole)) \(unit)"
    }

    /// `release 3, 1/2 updated`; of one that failed, what runs instead.
    package static func progress(of rollout: RolloutView) -> String {
        let count = "\(rollout.updated)/\(rollout.total)"
        return switch rollout.state {
        case .running where rollout.rest == .paused: "release \(rollout.release), \(count) updated, paused"
        case .running where rollout.rest == .canary:
            "release \(rollout.release), \(count) updated, canary is healthy"
        // Else a running rollout has a reason only while it rolls back.
        case .running where rollout.isTakenBack: "release \(rollout.release) aborted, rolling back, \(count) done"
        case .running where rollout.reason != nil: "release \(rollout.release) failed, rolling back, \(count) done"
        case .running where rollout.updated == rollout.total && rollout.waitsFor != nil:
            "release \(rollout.release), \(count) updated, \(rollout.waitsFor?.message.printable ?? "")"
        case .running where rollout.updated == rollout.total:
            "release \(rollout.release), \(count) updated, checking that it stays healthy"
        case .rolledBack where rollout.isTakenBack:
            "release \(rollout.release) was aborted, the previous release is running"
        case .rolledBack: "release \(rollout.release) failed, the previous release is running"
        case .running, .succeeded, .failed, .superseded: "release \(rollout.release), \(count) updated"
        }
    }
}
