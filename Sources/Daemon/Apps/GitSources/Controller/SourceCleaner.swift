// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import ContainerRuntime
internal import DaemonSupport
internal import FeatureAPI
package import Images
internal import Logging
internal import Model
internal import Replication
internal import ServiceLifecycle
internal import SourcePlan
internal import Store

/// Removes unused checkouts, build caches and built images. It runs on every node, because any may have led or built.
package struct SourceCleaner: Service {
    /// Longer than any deploy, whose images are unused until its last build has ended.
    private static let unusedImageMilliseconds: Int64 = 86_400_000
    /// A copy of an image can arrive without a write, so the wait for a write has a limit.
    private static let waitMillisecondsMax: Int64 = 86_400_000

    private let controller: SourceController
    private let disk: NodeDisk

    package init(controller: SourceController, disk: NodeDisk) {
        self.controller = controller
        self.disk = disk
    }

    package func run() async throws {
        await Authority.duty("git sources").performUntilShutdown {
            var pause: Duration = .seconds(2)
            var isFirst = true
            while (try? await Task.sleep(for: pause)) != nil {
                let mark = StateMark(controller.backend.core.proposals, milliseconds: Self.waitMillisecondsMax)
                var hasWork: Bool = true
                let hasRun = await controller.whileIdle {
                    // No work starts before the first cleaning.
                    if isFirst { await controller.workspace.removeInterruptedWork() }
                    do { hasWork = try await clean(images: !isFirst) } catch {
                        guard !Task.isCancelled else { return }
                        controller.backend.log.warning(
                            "cannot remove unused builds", metadata: ["error": "\(failureText(error))"])
                    }
                }
                (pause, isFirst) = (hasRun ? .seconds(600) : .milliseconds(500), false)
                if !hasWork { await mark.waitForChange() }
            }
        }
    }

    /// - Returns: false if there is no source, and this node has no cache or built image that could expire.
    private func clean(images: Bool) async throws -> Bool {
        let sources: [Source] = try await controller.backend.state.read { try $0.sources() }
        let caches: [String] = sources.flatMap { source in
            source.deployments.filter { $0.phase == .live }.map {
                BuildCache.name(key: CommitRun.cacheKey(of: source), namespace: $0.app.namespace)
            }
        }
        await controller.workspace.clean(keeping: Set(caches))
        guard images else { return true }
        let now: Timestamp = Clock.now()
        let built: [ImageSummary] = try await disk.runtime.images().filter {
            ScopedName($0.name).name.hasPrefix(ProjectJob.imagePrefix)
        }
        let old: [ImageSummary] = built.filter { now - ($0.createdAt ?? now) > Self.unusedImageMilliseconds }
        // Images of kept releases stay.
        if !old.isEmpty { _ = try await disk.remove(images: Set(old.map(\.name))) }
        return !sources.isEmpty || !built.isEmpty || controller.workspace.hasCaches
    }
}
