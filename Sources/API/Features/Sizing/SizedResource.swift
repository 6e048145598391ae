// SPDX-License-Identifier: Apache-2.0
package import Model

/// CPU in thousandths of a core, or memory in bytes.
package enum SizedResource: String, Hashable, Codable, Sendable, CaseIterable {
    case cpu, memory

    package var title: String { self == .cpu ? "CPU" : "memory" }
    /// The JSON name of a bound in an `AutosizeRule`.
    func field(_ bound: String) -> String { bound + (self == .cpu ? "_cpu_millis" : "_memory_bytes") }
    /// Computed sizes are multiples of this amount.
    package var step: Int64 { self == .cpu ? 10 : 1 << 20 }
    /// The limits that a service may have.
    package var validRange: ClosedRange<Int64> { self == .cpu ? 10...1_000_000 : (4 << 20)...(1 << 50) }
    /// Usage alone never lowers a size below this amount: a container needs it to start.
    package var defaultMinimum: Int64 { self == .cpu ? 50 : 32 << 20 }

    package func limit(in resources: Resources) -> Int64? {
        self == .cpu ? resources.cpuMillis.map { Int64($0) } : resources.memoryBytes
    }

    package func reservation(in resources: Resources) -> Int64? {
        self == .cpu ? resources.reservedCpuMillis.map { Int64($0) } : resources.reservedMemoryBytes
    }

    /// The limit, or else the reservation.
    package func size(in resources: Resources) -> Int64? { limit(in: resources) ?? reservation(in: resources) }

    /// A reservation keeps its share of the limit. A service with only a reservation gets no limit.
    package func resizing(_ resources: Resources, to size: Int64) -> Resources {
        var newLimit: Int64? = size
        var newReservation: Int64?
        if let reserved = reservation(in: resources) {
            if let old = limit(in: resources) {
                newReservation = min(size, max(1, Int64((Double(reserved) / Double(old) * Double(size)).rounded())))
            } else {
                (newLimit, newReservation) = (nil, size)
            }
        }
        var result: Resources = resources
        if self == .cpu {
            (result.cpuMillis, result.reservedCpuMillis) = (newLimit.map { Int($0) }, newReservation.map { Int($0) })
        } else {
            (result.memoryBytes, result.reservedMemoryBytes) = (newLimit, newReservation)
        }
        return result
    }

    /// `0.25 cores`, `1.5 MiB`
    package func text(_ amount: Int64) -> String {
        guard self == .memory else { return amount == 1000 ? "1 core" : "\(flagValue(amount)) cores" }
        let (unit, name): (Int64, String) = amount >= 10 << 30 ? (1 << 30, "GiB") : (1 << 20, "MiB")
        let tenths: Int64 = (amount * 10 + unit / 2) / unit
        return tenths % 10 == 0 ? "\(tenths / 10) \(name)" : "\(tenths / 10).\(tenths % 10) \(name)"
    }

    /// The exact amount as the CLI reads it: `0.25`, `128m`.
    package func flagValue(_ amount: Int64) -> String {
        guard self == .cpu else { return amount % step == 0 ? "\(amount / step)m" : "\(amount)" }
        var digits: Substring = String(1000 + amount % 1000).dropFirst()
        while digits.last == "0" { digits.removeLast() }
        return digits.isEmpty ? "\(amount / 1000)" : "\(amount / 1000).\(digits)"
    }

    /// Whether horizontal autoscaling measures usage against the size of this resource.
    package func isTarget(of horizontal: AutoscaleRequest?) -> Bool {
        (self == .cpu ? horizontal?.cpuPercent : horizontal?.memoryPercent) != nil
    }
}

extension ServiceSpec {
    /// Metrics add up the containers of a task, so they describe the main container only if no other one runs beside it.
    package var isSizable: Bool { otherContainers.allSatisfy { $0.role == .initial } }
}
