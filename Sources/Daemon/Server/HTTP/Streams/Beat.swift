// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Model

/// Which interval it is, the same for all streams: they wake together, and ask the same question.
package struct Beat {
    package var number: Int64
    /// Until the next one has begun.
    package var left: Duration

    package init(every interval: Duration) {
        let length: Int64 = max(1, Int64(interval / .milliseconds(1)))
        let now: Int64 = Clock.monotonic()
        number = now / length
        left = .milliseconds(length - now % length + 1)
    }
}
