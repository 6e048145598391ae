// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import HTTPClient
internal import Logging
internal import Model
package import Replication
internal import Store

/// Pulls the new images of a rollout onto this node if it runs one of the tasks that will be replaced. A rolling update then
/// waits for one download, and not for one on each node in turn.
package struct ImagePrefetcher: NodeLoop {
    private struct Image: Hashable, Sendable {
        var rollout: String
        var namespace: String
        var name: String
        var digest: String
    }

    private let disk: NodeDisk
    package let pace: Pace
    /// Finished pulls stay until their rollout ends, so each is tried once.
    private var pulls: [Image: Task<Void, Never>] = [:]

    package init(disk: NodeDisk, proposals: Proposals) {
        self.disk = disk
        pace = .state(every: .milliseconds(500), proposals)
    }

    package mutating func round() async throws -> Wake {
        let (wanted, obsolete): (Set<Image>, [Image]) = try await disk.state.read {
            [own = disk.own, started = Array(pulls.keys)] view in
            let obsolete = try started.filter { try !Self.isAdvancing(view.rollout(id: $0.rollout)) }
            return (try Self.images(for: own, in: view), obsolete)
        }
        for image in obsolete { pulls.removeValue(forKey: image)?.cancel() }
        for image in wanted where pulls[image] == nil {
            pulls[image] = Task { [disk] in await Self.pull(image, to: disk) }
        }
        return .onWrite
    }

    package func report(_ error: any Error) {
        disk.log.warning("cannot list the images of rollouts", metadata: ["error": "\(failureText(error))"])
    }

    package func finish() async {
        for pull in pulls.values { pull.cancel() }
        for pull in pulls.values { await pull.value }
    }

    private static func isAdvancing(_ rollout: RolloutRow?) -> Bool {
        rollout?.state == .running && rollout?.rollingBack == false
    }

    private static func images(for node: NodeID, in view: StateView) throws -> Set<Image> {
        var images: Set<Image> = []
        let living = try view.livingTasks(node: node).filter { $0.goal == .run }
        for (app, tasks) in Dictionary(grouping: living, by: \.app) {
            guard let rollout = try view.rollout(app: app), isAdvancing(rollout) else { continue }
            for service in try view.services(of: app) where !service.removed {
                guard let old = tasks.first(where: { $0.service == service.name && $0.generation < service.generation })
                else { continue }
                let present = old.spec.containers.map(\.imageDigest)
                for container in service.spec.containers {
                    guard let digest = container.imageDigest, !present.contains(digest) else { continue }
                    images.insert(
                        Image(
                            rollout: rollout.id, namespace: app.namespace, name: container.storedImage, digest: digest))
                }
            }
        }
        return images
    }

    private static func pull(_ image: Image, to disk: NodeDisk) async {
        // The new task may go to another node, so the image is not worth the last free space.
        guard disk.room.map({ DiskCleanup(room: $0).isCritical }) != true else { return }
        do {
            try await HTTPClient.$share.withValue(image.namespace) {
                try await disk.runtime.pull(image: image.name, digest: image.digest)
            }
        } catch {
            // A task that needs the image pulls it again, and reports the error.
            disk.log.debug(
                "cannot pull an image ahead of its task",
                metadata: ["image": "\(image.name)", "error": "\(failureText(error))"])
        }
    }
}
