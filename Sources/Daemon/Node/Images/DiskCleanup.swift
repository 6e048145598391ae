// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Model

/// Decides which images and build caches a node deletes by itself. Pure.
struct DiskCleanup: Hashable, Sendable {
    /// Something that no app needs, and that a pull or a build can bring back.
    struct Candidate: Hashable, Sendable {
        enum Kind: Sendable { case pulledImage, builtImage, buildCache }

        var kind: Kind
        var name: String
        var sizeBytes: Int64
        var usedAt: Timestamp
    }

    private static let minute: Int64 = 60_000
    private static let hour: Int64 = 60 * minute

    let room: DiskRoom

    var isDue: Bool { room.freeBytes < lowBytes }
    var isCritical: Bool { room.freeBytes < criticalBytes }

    /// On a large disk, a share alone would leave room for many more images.
    private var criticalBytes: Int64 { share(percent: 10, atMost: 5 << 30) }
    private var lowBytes: Int64 { share(percent: 15, atMost: 20 << 30) }
    private var wantedBytes: Int64 { share(percent: 20, atMost: 30 << 30) }

    /// A new image may be deployed soon, and a recent cache keeps someone's builds fast. They go only if the disk is
    /// about to be full.
    func isOldEnough(_ kind: Candidate.Kind, usedAt: Timestamp, now: Timestamp) -> Bool {
        if now - usedAt >= Self.hour { return true }
        guard isCritical else { return false }
        return switch kind {
        case .buildCache: true
        case .builtImage: now - usedAt >= 10 * Self.minute
        case .pulledImage: false
        }
    }

    /// Oldest first, and no more than needed. Shared layers free less than their size, which the next round notices.
    func removals(_ candidates: [Candidate], now: Timestamp) -> [Candidate] {
        guard isDue else { return [] }
        var free = room.freeBytes
        var chosen: [Candidate] = []
        for item in candidates.sorted(by: { ($0.usedAt, $0.name) < ($1.usedAt, $1.name) })
        where isOldEnough(item.kind, usedAt: item.usedAt, now: now) {
            guard free < (now - item.usedAt >= Self.hour ? wantedBytes : lowBytes) else { break }
            chosen.append(item)
            free += item.sizeBytes
        }
        return chosen
    }

    /// The caches to delete however much space is free.
    ///
    /// Each token has its own cache, so a namespace keeps only the four newest of those for longer than three hours.
    /// - Parameter ofSources: the names of the caches whose git source exists.
    static func expired(_ caches: [BuildCaches.Entry], ofSources: Set<String>, now: Timestamp) -> [BuildCaches.Entry] {
        var counts: [String: Int] = [:]
        return caches.sorted { ($1.lastUse, $0.name) < ($0.lastUse, $1.name) }.filter { cache in
            guard let namespace = cache.namespace else { return true }
            var limit = 14 * 24 * hour
            if cache.isOfSource {
                guard ofSources.contains(cache.name) else { return true }
            } else if cache.key.hasPrefix("api") || cache.key.hasPrefix("upload") {
                counts[namespace, default: 0] += 1
                if counts[namespace, default: 0] > 4 { limit = 3 * hour }
            }
            return now - cache.lastUse > limit
        }.filter { !$0.isBuilding }
    }

    /// How long a built image without a tag stays. Its deploy may come only after the builds of other services.
    static func graceOfUntaggedBuilds(among caches: [BuildCaches.Entry]) -> Int64 {
        caches.contains(where: \.isBuilding) ? hour : 2 * minute
    }

    private func share(percent: Int64, atMost bytes: Int64) -> Int64 { min(room.totalBytes / 100 * percent, bytes) }
}

extension BuildCaches.Entry {
    var isOfSource: Bool { key.hasPrefix("git") }
}
