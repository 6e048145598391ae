// SPDX-License-Identifier: Apache-2.0
internal import Model
package import Programs

extension FairSlots {
    /// Slots that reject a caller with `busy`.
    /// - Parameter noun: plural, for errors: `file checks`.
    package convenience init(of noun: String, limits: FairQueue.Limits) {
        self.init(limits: limits) { refusal in
            let text =
                switch refusal {
                case .queueFull: "too many \(noun) are waiting on this node"
                case .timedOut: "no slot for \(noun) became free on this node in time"
                }
            return Problem(
                .busy,
                "\(text): it runs \(limits.slots) at a time, and \(limits.slotsPerShare) for one namespace or caller",
                hint: "try again later, or send fewer at the same time")
        }
    }

    /// Any number may wait, so something else must limit the callers.
    package convenience init(of noun: String, slots: Int, perShare: Int) {
        self.init(
            of: noun,
            limits: FairQueue.Limits(slots: slots, slotsPerShare: perShare, waitingPerShare: .max, waiting: .max))
    }
}
