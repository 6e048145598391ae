// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Model

/// Which images go because the disk fills. Pure.
struct ImageCleanup: Hashable, Sendable {
    /// An image that no app needs and that a registry gives again.
    struct Candidate: Hashable, Sendable {
        var name: String
        var sizeBytes: Int64
        var storedAt: Timestamp
    }

    /// Images go when less is free than this share of the disk, until there is `wantedPercent`. On a large disk that would be
    /// room for many more images: there the bytes count.
    static let lowPercent: Int64 = 15, wantedPercent: Int64 = 20
    static let lowBytesMax: Int64 = 20 << 30, wantedBytesMax: Int64 = 30 << 30
    /// Whoever pulls an image may want to deploy it soon.
    static let ageMilliseconds: Int64 = 3_600_000

    let room: DiskRoom

    var isDue: Bool { room.freeBytes < share(Self.lowPercent, Self.lowBytesMax) }

    /// Oldest first, as many as make room. Layers that others share stay, and so does what is free: the next look tells.
    func removals(_ candidates: [Candidate], now: Timestamp) -> [String] {
        guard isDue else { return [] }
        var missing = share(Self.wantedPercent, Self.wantedBytesMax) - room.freeBytes
        var names: [String] = []
        for image in candidates.sorted(by: { ($0.storedAt, $0.name) < ($1.storedAt, $1.name) })
        where missing > 0 && image.storedAt + Self.ageMilliseconds <= now {
            names.append(image.name)
            missing -= image.sizeBytes
        }
        return names
    }

    private func share(_ percent: Int64, _ bytesMax: Int64) -> Int64 { min(room.totalBytes / 100 * percent, bytesMax) }
}
