// SPDX-License-Identifier: Apache-2.0
package import Model

/// The clocks of one node. Ages compare two readings of the same node, so a wrong clock does not change them.
package struct ClockReading: Hashable, Codable, Sendable {
    package var boot: String
    package var uptimeMilliseconds: Int64
    package var wall: Timestamp

    package init(boot: String, uptimeMilliseconds: Int64, wall: Timestamp) {
        self.boot = boot
        self.uptimeMilliseconds = uptimeMilliseconds
        self.wall = wall
    }

    package func advanced(by milliseconds: Int64) -> ClockReading {
        ClockReading(boot: boot, uptimeMilliseconds: uptimeMilliseconds + milliseconds, wall: wall + milliseconds)
    }

    /// Uses the wall clock only across a reboot.
    package func milliseconds(since earlier: ClockReading) -> Int64 {
        if boot == earlier.boot { return max(0, uptimeMilliseconds - earlier.uptimeMilliseconds) }
        return max(uptimeMilliseconds, wall - earlier.wall)
    }
}
