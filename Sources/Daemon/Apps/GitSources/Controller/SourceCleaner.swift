// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import FeatureAPI
package import Images
internal import Logging
internal import Model
internal import ProjectDeploys
internal import Replication
internal import ServiceLifecycle
internal import SourcePlan
internal import Store

/// Removes unused checkouts and built images. It runs on every node, because any may have led or built.
package struct SourceCleaner: Service {
    /// Longer than any deploy, whose images are unused until its last build has ended.
    private static let unusedImageMilliseconds: Int64 = 86_400_000
    /// A copy of an image can arrive without a write, so the wait for a write has a limit.
    private static let waitMillisecondsMax: Int64 = 86_400_000

    private let controller: SourceController
    private let disk: NodeDisk
    /// The directories that an earlier process has left.
    private let interrupted: [String]

    /// Call it before the controller runs.
    package init(controller: SourceController, disk: NodeDisk) {
        self.controller = controller
        self.disk = disk
        interrupted = controller.workspace.temporaryPaths
    }

    package func run() async throws {
        await Authority.duty("git sources").performUntilShutdown {
            for path in interrupted where !Task.isCancelled { await ScratchDirectories.remove(path) }
            var isFirst = true
            while (try? await Task.sleep(for: .seconds(isFirst ? 2 : 600))) != nil {
                let mark = StateMark(controller.backend.core.proposals, milliseconds: Self.waitMillisecondsMax)
                var hasWork: Bool = true
                do { hasWork = try await clean(images: !isFirst) } catch {
                    guard !Task.isCancelled else { return }
                    controller.backend.log.warning(
                        "cannot remove unused builds", metadata: ["error": "\(failureText(error))"])
                }
                isFirst = false
                if !hasWork { await mark.waitForChange() }
            }
        }
    }

    /// - Returns: false if there is no source, and this node has no built image that could expire.
    private func clean(images: Bool) async throws -> Bool {
        let sources: [Source] = try await controller.backend.state.read { try $0.sources() }
        let checkouts: KeptCheckouts = controller.workspace.checkouts
        let wanted: [String] = sources.flatMap { source in
            source.deployments.filter { $0.phase == .live }.map { KeptCheckouts.name(of: $0.app, in: source) }
        }
        await checkouts.removeUnused(wanted: Set(wanted))
        guard images else { return true }
        let now: Timestamp = Clock.now()
        let built: [ImageSummary] = try await disk.runtime.images().filter {
            ScopedName($0.name).name.hasPrefix(ProjectJob.imagePrefix)
        }
        // A running deploy may have just built an old image again.
        let deploying = try await controller.backend.state.read { try $0.sources() }.flatMap(\.deployments)
            .filter { $0.run != nil }.map { "\(ProjectJob.imagePrefix)\($0.app.namespace)/\($0.app.name)/" }
        let old: [ImageSummary] = built.filter { image in
            now - (image.createdAt ?? now) > Self.unusedImageMilliseconds
                && !deploying.contains { ScopedName(image.name).name.hasPrefix($0) }
        }
        // Images of kept releases stay.
        if !old.isEmpty { _ = try await disk.remove(images: Set(old.map(\.name))) }
        return !sources.isEmpty || !built.isEmpty
    }
}
