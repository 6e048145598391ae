// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import ContainerRuntime
package import DaemonSupport
package import Logging
package import Model
package import Store

/// What lies on the disk of this node, and what of it nobody needs.
package struct NodeDisk: Sendable {
    package let own: NodeID
    package let state: StateMachine
    package let runtime: any Runtime
    package let volumes: any VolumeDriver
    package let log: Logger

    package init(own: NodeID, state: StateMachine, runtime: any Runtime, volumes: any VolumeDriver, log: Logger) {
        self.own = own
        self.state = state
        self.runtime = runtime
        self.volumes = volumes
        self.log = log
    }

    /// Of the disk that the node's data is on.
    package var room: DiskRoom? { state.path.flatMap { DiskRoom(at: $0) } }

    package var caches: BuildCaches { BuildCaches(beside: state) }

    package func view() async throws -> NodeDiskView {
        let entries = caches.entries()
        async let measured = caches.sizes(of: entries)
        let (name, needs, rows) = try await facts()
        var images = NodeDiskView.Part()
        for image in try await runtime.images() { images.add(image.sizeBytes, isUnused: !needs.contains(image)) }
        var containers = NodeDiskView.Part(), logs = NodeDiskView.Part()
        for task in try await runtime.disk() {
            if task.fileBytes > 0 { containers.add(task.fileBytes) }
            if task.logBytes > 0 { logs.add(task.logBytes) }
        }
        var data = NodeDiskView.Part()
        for row in rows { data.add(await bytes(of: row.key), isUnused: Self.isUnused(row, needs)) }
        var view = NodeDiskView(node: name, images: images, containers: containers, volumes: data, logs: logs)
        let sizes = await measured
        var cached = NodeDiskView.Part()
        for entry in entries { cached.add(sizes[entry.name] ?? 0, isUnused: !entry.isBuilding) }
        view.buildCache = cached
        let room = room
        (view.freeBytes, view.totalBytes) = (room?.freeBytes, room?.totalBytes)
        return view
    }

    /// Sorted by kind and name.
    package func leftovers(withVolumes: Bool, withCaches: Bool) async throws -> [LeftoverView] {
        let entries = withCaches ? caches.entries().filter { !$0.isBuilding } : []
        async let measured = caches.sizes(of: entries)
        let (name, needs, rows) = try await facts()
        var found: [LeftoverView] = []
        for image in try await runtime.images() where !needs.contains(image) {
            found.append(LeftoverView(image, try await runtime.held(image: image.name), on: name))
        }
        found += Self.partialPulls(try await (runtime as? ContainerdRuntime)?.partialPullBytes() ?? 0, on: name)
        for row in rows where withVolumes && Self.isUnused(row, needs) {
            found.append(
                LeftoverView(
                    .volume, name: row.key.name, namespace: row.key.namespace, node: name,
                    sizeBytes: await bytes(of: row.key)))
        }
        let sizes = await measured
        return found + entries.map { Self.leftover($0, on: name, sizes: sizes) }
    }

    /// The unused images whose loss costs nothing: see `LeftoverView.isOnlyCopy`.
    func replaceableImages(where isWanted: (ImageSummary) -> Bool = { _ in true }) async throws
        -> [DiskCleanup.Candidate]
    {
        let images = try await runtime.images().filter(isWanted)
        guard !images.isEmpty else { return [] }
        let needs = try await state.read { try Needs(in: $0) }
        var found: [DiskCleanup.Candidate] = []
        for image in images where !needs.contains(image) {
            guard let held = try await runtime.held(image: image.name), held.arrival == nil else { continue }
            guard !LeftoverView(image, held, on: "").isOnlyCopy else { continue }
            found.append(
                DiskCleanup.Candidate(
                    kind: held.isBuilt == true ? .builtImage : .pulledImage, name: image.name,
                    sizeBytes: image.sizeBytes, usedAt: held.storedAt))
        }
        return found
    }

    /// Removes these build caches, except those that a build is using.
    /// - Parameter sizes: the bytes of each cache when it was listed, by name. Measuring again would take as long as deleting.
    package func remove(caches sizes: [String: Int64]) async -> [LeftoverView] {
        let node = (try? await state.read { [own] in try $0.node(own)?.name }) ?? own.raw
        var removed: [LeftoverView] = []
        // Only names from the directory become paths.
        for entry in caches.entries() where sizes[entry.name] != nil {
            var leftover = Self.leftover(entry, on: node, sizes: sizes)
            if await !caches.remove(entry) { leftover.refusal = "a build is using it" }
            removed.append(leftover)
        }
        return removed
    }

    private static func leftover(_ cache: BuildCaches.Entry, on node: String, sizes: [String: Int64]) -> LeftoverView {
        LeftoverView(
            .buildCache, name: cache.name, namespace: cache.namespace, node: node, sizeBytes: sizes[cache.name] ?? 0)
    }

    /// Like `remove(images:)`, and also deletes what interrupted pulls have left.
    /// - Parameter all: otherwise an image that exists nowhere else is refused.
    package func prune(images names: Set<String>, all: Bool) async throws -> [LeftoverView] {
        let bytes = try await runtime.discardPartialPulls(all: true)
        let node = try await state.read { [own] in try $0.node(own)?.name } ?? own.raw
        var kept: [LeftoverView] = []
        for image in try await runtime.images() where !all && names.contains(image.name) {
            var leftover = LeftoverView(image, try await runtime.held(image: image.name), on: node)
            leftover.refusal = "no registry has it, so only `all` removes it"
            if leftover.isOnlyCopy { kept.append(leftover) }
        }
        return try await remove(images: names.subtracting(kept.map(\.name))) + kept + Self.partialPulls(bytes, on: node)
    }

    /// Listed as an image, because clients of 0.5.0 know no other kind. No real image can have this name.
    private static func partialPulls(_ bytes: Int64, on node: String) -> [LeftoverView] {
        bytes > 0 ? [LeftoverView(.image, name: "<interrupted pulls>", node: node, sizeBytes: bytes)] : []
    }

    /// Removes those of these images that nobody needs now.
    /// - Returns: what it went over, with why one stayed.
    package func remove(images names: Set<String>) async throws -> [LeftoverView] {
        let (node, needs, _) = try await facts()
        var removed: [LeftoverView] = []
        for image in try await runtime.images() where names.contains(image.name) && !needs.contains(image) {
            // An app may have come meanwhile.
            let rest = try await state.read { try Needs(in: $0, having: Needs.words(for: image)) }
            guard !rest.contains(image) else { continue }
            var leftover = LeftoverView(.image, name: image.name, node: node, sizeBytes: image.sizeBytes)
            do { try await runtime.removeImage(image.name) } catch {
                let reason = reason(for: error)
                if reason.code == .imageNotFound { continue }
                log.warning("cannot remove image", metadata: ["image": "\(image.name)", "reason": "\(reason.message)"])
                leftover.refusal = reason.message
            }
            removed.append(leftover)
        }
        return removed
    }

    private func facts() async throws -> (name: String, needs: Needs, volumes: [VolumeRow]) {
        let own = own
        let (name, needs, rows, isAlone) = try await state.read {
            (
                try $0.node(own)?.name ?? own.raw,
                // An old copy may hold the only recent data: it is deleted by name, never by a prune.
                try Needs(in: $0, models: $0.weightsVolumes().map(\.key) + $0.oldCopies().map(\.volume)),
                try $0.volumes(), try $0.nodes().count < 2
            )
        }
        // A volume that has no node yet is on this one when there is no other.
        let mine = rows.filter { !$0.deleting && ($0.node == own || isAlone && $0.node == nil) }
        return (name, needs, mine)
    }

    private static func isUnused(_ row: VolumeRow, _ needs: Needs) -> Bool {
        row.users.isEmpty && !needs.contains(volume: row.key)
    }

    /// 0 for one that is too large to be measured in time.
    private func bytes(of volume: ObjectKey) async -> Int64 {
        do { return try await volumes.usedBytes(volume) ?? 0 } catch {
            log.info(
                "cannot measure the size of a volume",
                metadata: ["volume": "\(volume)", "reason": "\(reason(for: error).message)"])
            return 0
        }
    }
}

extension LeftoverView {
    fileprivate init(_ image: ImageSummary, _ held: HeldImage?, on node: String) {
        self.init(.image, name: image.name, node: node, sizeBytes: image.sizeBytes)
        guard let held, held.pushedDigest == nil else { return }
        if held.isBuilt == true { isBuilt = true } else if held.importedAt != nil { isImported = true }
    }

    /// Whether no registry has the image. A build does not count once a newer one has its tag, or if it was for a preview.
    package var isOnlyCopy: Bool {
        isImported == true
            || isBuilt == true && !name.contains("@") && ScopedName(name).owner?.hasPrefix("preview-") != true
    }
}
