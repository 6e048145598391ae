// SPDX-License-Identifier: Apache-2.0
package import APIModel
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

    package func view() async throws -> NodeDiskView {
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
        let room = room
        (view.freeBytes, view.totalBytes) = (room?.freeBytes, room?.totalBytes)
        return view
    }

    /// Sorted by kind and name.
    package func leftovers(withVolumes: Bool) async throws -> [LeftoverView] {
        let (name, needs, rows) = try await facts()
        var found: [LeftoverView] = []
        for image in try await runtime.images() where !needs.contains(image) {
            var leftover = LeftoverView(.image, name: image.name, node: name, sizeBytes: image.sizeBytes)
            if try await runtime.held(image: image.name)?.importedAt != nil { leftover.isImported = true }
            found.append(leftover)
        }
        guard withVolumes else { return found }
        for row in rows where Self.isUnused(row, needs) {
            found.append(
                LeftoverView(
                    .volume, name: row.key.name, namespace: row.key.namespace, node: name,
                    sizeBytes: await bytes(of: row.key)))
        }
        return found
    }

    /// Images that nobody needs and that can be had again: one that was imported may be the only copy.
    func replaceableImages() async throws -> [ImageCleanup.Candidate] {
        let (_, needs, _) = try await facts()
        var found: [ImageCleanup.Candidate] = []
        for image in try await runtime.images() where !needs.contains(image) {
            guard let held = try await runtime.held(image: image.name), held.importedAt == nil, held.arrival == nil
            else { continue }
            found.append(
                ImageCleanup.Candidate(name: image.name, sizeBytes: image.sizeBytes, storedAt: held.storedAt))
        }
        return found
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
