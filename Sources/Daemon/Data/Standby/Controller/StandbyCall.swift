// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Replication
internal import Sessions
internal import StandbyPlan
internal import VolumeDelta

/// Calls between the node of a volume and its standby.
enum StandbyCall: NodeCall {
    struct Changes: Codable, Sendable {
        var bases: [CopyState]
        var version: String
        /// The source waits until it has applied this log entry.
        var index: UInt64
    }

    /// Opens a session. Its output is the changes, and its error output is a `CopySummary`.
    case standbyChanges(Changes)
    /// Asks for leases for all volumes of the caller.
    case standbyLeases
    case standbyClock

    struct Answer: SessionAnswer {
        var session: UInt64?
        var granted: [String]?
        var clock: ClockReading?
    }
}

struct CopySummary: Codable, Sendable {
    var cost: StandbySync = StandbySync()
    /// From the request to the instant that the copy shows.
    var delayMilliseconds: Int64 = 0
}
