// SPDX-License-Identifier: Apache-2.0
internal import Programs

/// Decides when the node's time follows a jump of the system clock. Until then, it continues by the monotonic clock, so that
/// a wrong clock deletes nothing and stores no wrong time. Pure; all times are in milliseconds.
struct ClockTrust: Hashable, Codable, Sendable {
    static let tolerance: Int64 = WallClock.toleranceMilliseconds
    /// For a jump that a time service confirms, as after the pause of a virtual machine.
    static let confirmedHold: Int64 = 600_000
    /// For any other jump. It gives the team time to see the alert.
    static let hold: Int64 = 86_400_000
    /// An ordinary restart or power cut.
    private static let downtimeMax: Int64 = 86_400_000

    var boot: String
    /// The trusted time minus the monotonic time.
    private(set) var offset: Int64
    /// The offset before the last jump that was followed. A return to it is a correction.
    private var earlier: Int64?
    /// A time service has agreed with the trusted time.
    private var isConfirmed: Bool = false
    /// The offset is only a lower bound, because the machine was off for an unknown time.
    private var isEstimate: Bool = false
    /// The monotonic time since which the observed clock differs.
    private var apartSince: Int64?

    init(boot: String, offset: Int64) { (self.boot, self.offset) = (boot, offset) }

    /// - Parameter monotonic: the last known reading in the previous boot.
    mutating func rebooted(as boot: String, after monotonic: Int64) {
        self.boot = boot
        offset += monotonic
        earlier = earlier.map { $0 + monotonic }
        (isConfirmed, isEstimate, apartSince) = (false, true, nil)
    }

    /// - Parameter observed: the offset of the system clock, or that of most voters.
    mutating func observe(_ observed: Int64, isSynchronized: Bool, at monotonic: Int64) {
        if abs(observed - offset) > Self.tolerance {
            let since: Int64 = apartSince ?? monotonic
            apartSince = since
            guard monotonic - since >= hold(before: observed, isSynchronized: isSynchronized) else { return }
            earlier = !isEstimate ? offset : isSynchronized ? nil : earlier ?? offset
            isConfirmed = false
        }
        offset = observed
        (isConfirmed, isEstimate, apartSince) = (isConfirmed || isSynchronized, false, nil)
    }

    /// Takes the cluster's time at once.
    mutating func follow(_ cluster: Int64) {
        guard abs(cluster - offset) > Self.tolerance else { return }
        (earlier, offset) = (isEstimate ? nil : offset, cluster)
        (isEstimate, apartSince) = (false, nil)
    }

    /// Whether only the jitter of two readings differs.
    func isLike(_ other: ClockTrust) -> Bool {
        var same: ClockTrust = self
        same.offset = other.offset
        return same == other && abs(offset - other.offset) < 1_000
    }

    private func hold(before observed: Int64, isSynchronized: Bool) -> Int64 {
        if let earlier, observed >= earlier - Self.tolerance, offset < earlier || observed < offset { return 0 }
        if isSynchronized { return isConfirmed ? Self.confirmedHold : 0 }
        guard isEstimate, observed > offset else { return Self.hold }
        return observed - offset <= Self.downtimeMax ? 0 : Self.confirmedHold
    }
}
