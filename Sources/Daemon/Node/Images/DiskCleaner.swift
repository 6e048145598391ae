// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
internal import Logging
internal import Model
package import Replication
package import Store

/// Deletes expired build caches and replaced builds, and makes room on a disk that fills. Deploys never wait for it,
/// because deleting a cache can take minutes.
package struct DiskCleaner: NodeLoop {
    private let disk: NodeDisk
    private let sourceCaches: @Sendable (StateView) throws -> Set<String>
    /// The applied index at which this node had no built image that only had to grow older.
    private var settledIndex: UInt64?
    private var nextImageCheck: ContinuousClock.Instant = .now

    /// - Parameter sourceCaches: lists the names of the caches that git sources use.
    package init(disk: NodeDisk, sourceCaches: @escaping @Sendable (StateView) throws -> Set<String>) {
        self.disk = disk
        self.sourceCaches = sourceCaches
    }

    package var pace: Pace { .tick(.seconds(30)) }

    package func report(_ error: any Error) {
        disk.log.warning("cannot check for unused data", metadata: ["reason": "\(reason(for: error).message)"])
    }

    package mutating func round() async throws -> Wake {
        do {
            try await removeExpiredCaches(now: Clock.now())
            try await removeReplacedBuilds(now: Clock.now())
            try await disk.runtime.discardPartialPulls(all: disk.room.map { DiskCleanup(room: $0).isCritical } ?? false)
        } catch {
            // A full disk may be the cause, so the round continues.
            try Task.checkCancellation()
            report(error)
        }
        if let room = disk.room { try await makeRoom(room, now: Clock.now()) }
        return .onTimer
    }

    func removeExpiredCaches(now: Timestamp) async throws {
        // Listed first, so that the state already has the source of each.
        let caches = disk.caches.entries()
        let ofSources = caches.contains(where: \.isOfSource) ? try await disk.state.read(sourceCaches) : []
        for cache in DiskCleanup.expired(caches, ofSources: ofSources, now: now) where !Task.isCancelled {
            guard await disk.caches.remove(cache) else { continue }
            disk.log.info("removed an unused build cache", metadata: ["cache": "\(cache.name)"])
        }
    }

    /// Each build under the same tag leaves the previous image without one.
    mutating func removeReplacedBuilds(now: Timestamp) async throws {
        // Builds and deploys write to the log, so an idle cluster costs no call to the runtime.
        let index = try await disk.state.read { try $0.meta().appliedIndex }
        let began = ContinuousClock.now
        guard index != settledIndex, began >= nextImageCheck else { return }
        let unused = try await disk.replaceableImages { $0.name.contains("@") }.filter { $0.kind == .builtImage }
        // Reading all releases of a large cluster takes at most a hundredth of the time.
        nextImageCheck = began + min((ContinuousClock.now - began) * 100, .seconds(600))
        let grace = DiskCleanup.graceOfUntaggedBuilds(among: disk.caches.entries())
        let old = unused.filter { now - $0.usedAt >= grace }
        if !old.isEmpty { _ = try await disk.remove(images: Set(old.map(\.name))) }
        settledIndex = old.count == unused.count ? index : nil
    }

    func makeRoom(_ room: DiskRoom, now: Timestamp) async throws {
        let cleanup = DiskCleanup(room: room)
        guard cleanup.isDue else { return }
        let caches = disk.caches.entries().filter {
            !$0.isBuilding && cleanup.isOldEnough(.buildCache, usedAt: $0.lastUse, now: now)
        }
        let sizes = await disk.caches.sizes(of: caches)
        var candidates = caches.map {
            DiskCleanup.Candidate(kind: .buildCache, name: $0.name, sizeBytes: sizes[$0.name] ?? 0, usedAt: $0.lastUse)
        }
        // The runtime may fail on a full disk, and the caches do not need it.
        do { candidates += try await disk.replaceableImages() } catch { report(error) }
        let removals = cleanup.removals(candidates, now: now)
        let chosen = removals.filter { $0.kind == .buildCache }.map(\.name)
        var removed = await disk.remove(caches: sizes.filter { chosen.contains($0.key) })
        let images = Set(removals.filter { $0.kind != .buildCache }.map(\.name))
        if !images.isEmpty { removed += try await disk.remove(images: images) }
        for item in removed where item.refusal == nil {
            disk.log.notice(
                "removed unused data because the disk is nearly full",
                metadata: [
                    item.kind.rawValue: "\(item.name)", "bytes": "\(item.sizeBytes)", "free": "\(room.freeBytes)",
                ])
        }
    }
}
