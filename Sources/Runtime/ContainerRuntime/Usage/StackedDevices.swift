// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Idioms

/// Devices made of other ones, looked up once each.
struct StackedDevices {
    private var known: [Substring: Bool] = [:]

    /// - Parameter device: `major:minor`.
    mutating func contains(_ device: Substring) -> Bool {
        if let answer = known[device] { return answer }
        let below = directoryEntries("/sys/dev/block/\(device)/slaves")
        known[device] = !below.isEmpty
        return !below.isEmpty
    }
}
