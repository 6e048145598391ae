// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import DaemonSupport
internal import Logging
internal import Model
package import Replication
internal import ServiceLifecycle
internal import Store

/// Gives another node a copy of each built or imported image that is in use and that only this node has. No registry
/// has such an image, so its app could not fail over.
package struct ImageReplicator: Service {
    private enum Call: NodeCall {
        case copyImage(name: String, digest: String)

        struct Answer: Codable, Sendable {}
    }

    private struct Situation: Sendable {
        var index: UInt64 = 0
        var releases: [ObjectKey: Int] = [:]
        /// The other nodes of this architecture. A drained node is likely to be shut down, so it does not count.
        var nodes: Set<NodeID> = []
        /// The images of the releases that were created since the last periodic check.
        var digests: Set<String> = []
    }

    private static let freeBytesMin: Int64 = 1 << 30
    /// Lets the other images have their turn. The next round continues the copy.
    private static let copyLimit: Duration = .seconds(1800)

    private let disk: NodeDisk
    private let calls: NodeCalls
    private let proposals: Proposals

    /// Also makes the node accept copies.
    package init(disk: NodeDisk, calls: NodeCalls, proposals: Proposals) {
        self.disk = disk
        self.calls = calls
        self.proposals = proposals
        calls.register(Call.self) { call, _ in
            switch call {
            case .copyImage(let name, let digest):
                guard (disk.room?.freeBytes ?? .max) >= Self.freeBytesMin else {
                    throw Problem(.noSpace, "the node's disk is nearly full")
                }
                try await disk.runtime.pull(image: name, digest: digest)
                return Call.Answer()
            }
        }
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            var known = Situation()
            var dueAt: Int64 = 0
            while await Clock.tick(every: .seconds(2)) {
                let mark: StateMark = StateMark(proposals)
                do {
                    let now: Situation = try await situation(after: known)
                    let isChanged: Bool = now.nodes != known.nodes || now.digests != known.digests
                    let isDue: Bool = Clock.monotonic() >= dueAt
                    known = now
                    if isDue { known.digests = [] }
                    guard !now.nodes.isEmpty, isChanged || isDue else {
                        await mark.waitForChange(deadline: now.nodes.isEmpty ? .max : dueAt)
                        continue
                    }
                    let began = Clock.monotonic()
                    dueAt = began + 15_000
                    let isComplete = try await replicate(to: now.nodes)
                    let ended = Clock.monotonic()
                    dueAt = ended + Self.pause(afterMilliseconds: ended - began, isComplete: isComplete)
                } catch {
                    if !Task.isCancelled {
                        disk.log.warning(
                            "cannot check the copies of images", metadata: ["error": "\(failureText(error))"])
                    }
                }
            }
        }
    }

    /// Milliseconds until the next check. Copies that keep failing must not take all of a slow node or link.
    static func pause(afterMilliseconds spent: Int64, isComplete: Bool) -> Int64 {
        isComplete ? 120_000 : min(max(15_000, 4 * spent), 1_800_000)
    }

    /// Reads only the apps that have a new release, because jobs create apps all the time.
    private func situation(after old: Situation) async throws -> Situation {
        try await disk.state.read { view -> Situation in
            var new: Situation = old
            new.index = try view.meta().appliedIndex
            guard new.index != old.index else { return old }
            new.nodes = Set(
                try view.nodes().filter { $0.id != disk.own && $0.liveness != .down && $0.availability != .drained }
                    .filter { $0.platform ?? NodePlatform.own == NodePlatform.own }.map(\.id))
            guard !new.nodes.isEmpty else { return new }
            let changed: Set<ObjectKey>
            if !old.nodes.isEmpty, case .events(let events, new.index) = try view.events(after: old.index, limit: 5000)
            {
                // The name of a service's event starts with that of its app.
                changed = Set(
                    events.filter { $0.kind == .app || $0.kind == .service }
                        .map { ObjectKey(namespace: $0.namespace, name: String($0.name.prefix { $0 != "/" })) })
            } else {
                changed = Set(try view.apps().map(\.key)).union(old.releases.keys)
            }
            for app in changed {
                new.releases[app] = try view.app(app)?.release
                guard new.releases[app] != old.releases[app] else { continue }
                new.digests.formUnion(try view.services(of: app).flatMap(\.spec.containers).compactMap(\.imageDigest))
            }
            return new
        }
    }

    /// - Returns: whether every image has its copy.
    private func replicate(to wanted: Set<NodeID>) async throws -> Bool {
        let (needs, nodes): (Needs, [NodeRow]) = try await disk.state.read { view in
            let services: [(app: ObjectKey, spec: ServiceSpec)] = try view.services().map { ($0.app, $0.spec) }
            let jobs: [(app: ObjectKey, spec: ServiceSpec)] = try view.comingJobs().map { ($0.key, $0.spec) }
            return (Needs(services + jobs), try view.nodes().filter { wanted.contains($0.id) })
        }
        var isComplete: Bool = true
        for image in try await disk.runtime.images() where needs.contains(image) {
            guard try await disk.runtime.held(image: image.name)?.importedAt != nil else { continue }
            if try await !ensureCopy(of: image, among: nodes) { isComplete = false }
        }
        return isComplete
    }

    /// All holders try the nodes in the same order, so the copies do not spread further and one call is usually enough.
    private func ensureCopy(of image: ImageSummary, among nodes: [NodeRow]) async throws -> Bool {
        func rank(_ node: NodeRow) -> UInt64 { StableHash.of("\(node.id)\(image.digest)".utf8) }
        let ranked: [NodeRow] = nodes.sorted { rank($0) < rank($1) }
        let question = ImageCall.image("\(try ImageReference(image.name).name)@\(image.digest)")
        var lacking: [NodeRow] = []
        for group in [ranked.prefix(1), ranked.dropFirst()] {
            for case (let node, .success(let answer)) in await calls.answers(
                to: question, of: Array(group), deadline: .seconds(3))
            {
                guard let held: HeldImage = answer.image else {
                    lacking.append(node)
                    continue
                }
                guard held.arrival == nil, held.importedAt == nil else { return held.arrival == nil }
                // The node has the content under another name. Backups and `cluster risks` look for this one.
                let call = Call.copyImage(name: image.name, digest: image.digest)
                return (try? await calls.ask(call, of: node, deadline: Self.copyLimit, isLong: true)) != nil
            }
        }
        for node in lacking.prefix(3) {
            let metadata: Logger.Metadata = ["image": "\(image.name)", "node": "\(node.name)"]
            let began = ContinuousClock.now
            do {
                try await calls.ask(
                    Call.copyImage(name: image.name, digest: image.digest), of: node, deadline: Self.copyLimit,
                    isLong: true)
                disk.log.info("copied an image to a second node", metadata: metadata)
                return true
            } catch {
                try Task.checkCancellation()
                // Another node would have to start from the beginning.
                if ContinuousClock.now - began >= Self.copyLimit { return false }
                disk.log.warning(
                    "cannot copy an image to a second node",
                    metadata: metadata.merging(["error": "\(failureText(error))"]) { $1 })
            }
        }
        return false
    }
}
