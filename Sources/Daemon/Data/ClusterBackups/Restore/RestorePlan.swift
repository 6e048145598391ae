// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model

/// Decides the next steps of a restore from its records and from what the cluster has now. Pure.
struct RestorePlan {
    /// The present condition of a part's object.
    enum Fact: Hashable, Sendable {
        /// A user has deleted it.
        case gone
        /// A volume or database without its data. The reason says why a database's restore has not started.
        case lost(Reason?)
        /// With a few words about the step.
        case restoring(String)
        case failed(Reason)
        /// It has data, which reaches up to this time.
        case present(Timestamp?)
        case stopped
        case ready
        /// Every service of an app runs, but a replica or a route is missing. A database has its data, but is not ready.
        case incomplete(Reason)
        case unavailable(Reason)
        /// An app starts as soon as a user adds the node label that the reason names.
        case unlabeled(Reason)
    }

    enum Step: Hashable, Sendable {
        case record(RestorePart)
        /// Starts to copy an image or a volume. A volume goes to this node if its apps can run there.
        case transfer(RestorePart, preferred: NodeID?)
        /// Starts the database's service. The controller then orders its restore.
        case startDatabase(RestorePart)
        /// Starts the services that ran in the old cluster, and stops the others.
        case start(RestorePart)
        /// Lets the schedules and git sources of these namespaces run; nil for all that remain.
        case release([String]?)
        /// Takes over the target, and starts to back up to it.
        case adopt
        case finish
    }

    /// Each copy runs restic or pgBackRest, which use several cores and some memory.
    static let copiesPerNode: Int = 2
    static let copiesMax: Int = 12
    /// A cluster whose restore has a failed part still gets backups after this time. Until then the target is untouched.
    static let adoptionDelay: Int64 = 600_000
    /// The apps of a restored database wait this long for its standby.
    static let standbyPatience: Int64 = 600_000

    var record: RestoreRecord
    var parts: [RestorePart]
    /// By the part's ID. Images have none.
    var facts: [String: Fact] = [:]
    /// The nodes that can take a volume.
    var nodes: [NodeID] = []
    var now: Timestamp

    private var byID: [String: RestorePart] { Dictionary(parts.map { ($0.id, $0) }) { first, _ in first } }

    var steps: [Step] {
        guard record.finishedAt == nil else { return [] }
        let lastData: Timestamp? = parts.filter { $0.item.kind != .app }.map(\.since).max()
        let observed: [Step] = parts.compactMap { part in observe(part, lastData: lastData).map(Step.record) }
        // The other decisions need these results in the records.
        return observed.isEmpty ? starts + endings : observed
    }

    // MARK: - Results

    /// - Returns: nil if the part stays as it is.
    private func observe(_ part: RestorePart, lastData: Timestamp?) -> RestorePart? {
        guard !part.isOver, let fact = facts[part.id] else { return nil }
        let state: ClusterRestoreView.Item.State = part.item.state
        switch (part.item.kind, fact) {
        case (_, .gone): return part.with(.skipped, Reason(.stopped, "it was deleted during the restore"), at: now)
        case (.volume, .present) where state != .running && part.directory != nil:
            return part.with(
                .skipped, Reason(.completed, "its app was started with the files that were there"), at: now)
        case (.volume, .present) where state != .running, (.database, .present) where state != .running:
            return part.with(.skipped, Reason(.completed, "it was restored with another command"), at: now)
        case (.database, .present(let time)):
            var done: RestorePart = part.with(.done, part.database?.note, at: now)
            done.item.dataAt = time ?? copyTime(of: part)
            return done
        case (.database, .incomplete(let reason)):
            guard part.item.reason?.code == reason.code else { return part.with(.running, reason, at: now) }
            return now - part.since > Self.standbyPatience ? part.with(.done, reason, at: now) : nil
        case (.database, .failed(let reason)) where state == .running: return fail(database: part, reason)
        case (.database, .restoring(let words)):
            let progress: Reason = Reason(.waiting, words)
            return part.item.reason != progress && now - part.since > 2_000
                ? part.with(.running, progress, at: now) : nil
        case (.database, .lost(let reason)) where state == .running:
            let cause: Reason = reason ?? Reason(.waiting, "none of its replicas has started")
            return now - part.since > Self.patience(for: cause) ? part.with(.failed, cause, at: now) : nil
        case (.app, _) where state != .waiting: return observe(app: part, fact, lastData: lastData)
        default: return nil
        }
    }

    /// A database with two sources fails only when both have failed.
    private func fail(database part: RestorePart, _ reason: Reason) -> RestorePart {
        guard let database = part.database, database.hasOwnBucket else { return part.with(.failed, reason, at: now) }
        if let first = database.firstFailure {
            return part.with(
                .failed, Reason(reason.code, "\(first); also: \(reason.message)", advice: reason.advice), at: now)
        }
        var next: RestorePart = part.with(.running, nil, at: now)
        next.database?.firstFailure = reason.message
        next.database?.retries = true
        return next
    }

    /// A database that comes from the copy of a volume is as old as that copy.
    private func copyTime(of database: RestorePart) -> Timestamp? {
        guard database.database?.isVolumeCopy == true else { return nil }
        return parts.first { database.needs.contains($0.id) && $0.item.kind == .volume }?.item.dataAt
    }

    private func observe(app part: RestorePart, _ fact: Fact, lastData: Timestamp?) -> RestorePart? {
        var next: RestorePart = part
        switch fact {
        case .ready: return part.with(.done, nil, at: now)
        case .stopped: return part.with(.skipped, Reason(.stopped, "it was stopped during the restore"), at: now)
        case .unlabeled(let reason): return part.with(.skipped, reason, at: now)
        case .incomplete(let reason):
            if Self.isUnplaceable(reason) || now - part.since > 30_000 { return part.with(.done, reason, at: now) }
            next.item.reason = reason
        case .unavailable(let reason):
            // It may call an app whose data is still on its way.
            let waited: Int64 = isCopying ? 0 : now - max(part.since, lastData ?? part.since)
            if part.app?.wasRunning == false, now - part.since > 20_000 {
                let text: String = "it did not run at the time of the backup either: \(reason.message)"
                return part.with(.skipped, Reason(reason.code, text, advice: reason.advice), at: now)
            }
            if part.item.state == .running, waited > Self.patience(for: reason) {
                return part.with(.failed, reason, at: now)
            }
            // The reason of a crash loop changes with each restart.
            if part.item.reason?.code != reason.code { next.item.reason = reason }
        default: break
        }
        return next.item.reason?.code == part.item.reason?.code ? nil : next
    }

    /// The new cluster may be smaller than the old one, or have other labels.
    private static func isUnplaceable(_ reason: Reason) -> Bool {
        let codes: Set<Reason.Code> = [
            .noNode, .constraintUnmet, .nodeTainted, .replicasPerNode, .cpuShort, .memoryShort, .deviceShort,
            .volumeElsewhere,
        ]
        return codes.contains(reason.code)
    }

    /// How long something may fail to start for this reason, in milliseconds.
    private static func patience(for reason: Reason) -> Int64 {
        if reason.cause == .pulling { return .max }
        return reason.code.isFinal || isUnplaceable(reason) ? 20_000 : reason.code == .crashLoop ? 90_000 : 300_000
    }

    // MARK: - Starts

    private var starts: [Step] {
        let known: [String: RestorePart] = byID
        let running: [RestorePart] = parts.filter { $0.item.state == .running }
        var steps: [Step] = []
        let limit: Int = min(Self.copiesMax, Self.copiesPerNode * max(1, nodes.count))
        var room: [ClusterRestoreView.Item.Kind: Int] = [.image: 2, .volume: limit, .database: limit]
        for part in running { room[part.item.kind]? -= 1 }
        // Images go first, because a database starts its own restore only when it has them.
        let awaitsImage: Bool = parts.contains { $0.item.kind == .image && !$0.isOver && $0.item.state != .failed }
        var placement: Placement = Placement(parts, nodes: nodes, copiesPerNode: awaitsImage ? 1 : Self.copiesPerNode)
        var digests: Set<String?> = Set(running.map(\.digest))
        let (needed, waiting) = (Set(parts.flatMap(\.needs)), parts.filter { $0.item.state == .waiting })
        for part in waiting.filter({ needed.contains($0.id) }) + waiting.filter({ !needed.contains($0.id) }) {
            guard part.needs.allSatisfy({ known[$0]?.isOver ?? true }), room[part.item.kind] ?? 1 > 0 else { continue }
            switch part.item.kind {
            case .app: steps.append(.start(part))
            case .database: steps.append(.startDatabase(part))
            case .image:
                // A second name of an image waits for the first, and then needs no download.
                guard digests.insert(part.digest).inserted else { continue }
                steps.append(.transfer(part, preferred: part.node))
            case .volume:
                guard let node = part.directory?.node ?? placement.place(part) else { continue }
                steps.append(.transfer(part, preferred: node))
            }
            room[part.item.kind]? -= 1
        }
        return steps
    }

    /// Spreads the groups of volumes over the nodes.
    private struct Placement {
        private let nodes: [NodeID]
        private let copiesPerNode: Int
        private var homes: [String: NodeID] = [:]
        private var counts: [NodeID: (running: Int, all: Int)] = [:]
        /// Groups whose first volume starts now. Its constraints may put it on another node than the preferred one.
        private var undecided: Set<String> = []

        init(_ parts: [RestorePart], nodes: [NodeID], copiesPerNode: Int) {
            (self.nodes, self.copiesPerNode) = (nodes, copiesPerNode)
            for part in parts where part.item.state != .waiting {
                guard let node = part.node, let volume = part.volume, nodes.contains(node) else { continue }
                homes[volume.group] = node
                counts[node, default: (0, 0)].all += 1
                if part.item.state == .running { counts[node, default: (0, 0)].running += 1 }
            }
        }

        /// - Returns: nil if the volume must wait.
        mutating func place(_ part: RestorePart) -> NodeID? {
            guard let volume = part.volume, !undecided.contains(volume.group) else { return nil }
            let home: NodeID? = volume.pinnedNode ?? homes[volume.group]
            let emptiest: NodeID? = nodes.min { counts[$0] ?? (0, 0) < counts[$1] ?? (0, 0) }
            guard let node = home ?? emptiest, counts[node]?.running ?? 0 < copiesPerNode else { return nil }
            if home == nil { undecided.insert(volume.group) }
            counts[node, default: (0, 0)].all += 1
            counts[node, default: (0, 0)].running += 1
            return node
        }
    }

    // MARK: - The end

    /// The parts that run, or will run without a user's help.
    private var active: [RestorePart] {
        let known: [String: RestorePart] = byID
        func isBlocked(_ part: RestorePart) -> Bool {
            part.needs.compactMap { known[$0] }.contains { $0.item.state == .failed || !$0.isOver && isBlocked($0) }
        }
        return parts.filter { $0.item.state == .running || $0.item.state == .waiting && !isBlocked($0) }
    }

    private var isCopying: Bool { parts.contains { $0.item.kind != .app && $0.item.state == .running } }

    private var endings: [Step] {
        let active: [RestorePart] = active
        var steps: [Step] = []
        if active.isEmpty {
            if !record.isReleased { steps.append(.release(nil)) }
        } else if !record.isReleased {
            let held: Set<String?> = Set(parts.filter { !$0.isOver }.map(\.item.namespace))
            let free: Set<String> = Set(parts.compactMap(\.item.namespace).filter { !held.contains($0) })
            let due: [String] = free.subtracting(record.releasedNamespaces).sorted()
            if !due.isEmpty { steps.append(.release(due)) }
        }
        if needsAdoption(active), record.adoptionFailedAt.map({ now - $0 > 60_000 }) ?? true { steps.append(.adopt) }
        if steps.isEmpty, parts.allSatisfy(\.isOver), record.app != nil || record.ownsTarget { steps.append(.finish) }
        return steps
    }

    private func needsAdoption(_ active: [RestorePart]) -> Bool {
        guard record.app == nil, !record.ownsTarget else { return false }
        // An app that has not been started yet would be backed up as a stopped one.
        guard active.allSatisfy({ $0.item.kind == .app && $0.item.state == .running }) else { return false }
        return parts.allSatisfy { $0.item.kind == .app || $0.isOver || now - $0.since > Self.adoptionDelay }
    }

    var state: ClusterRestoreView.State {
        if record.finishedAt != nil { return .done }
        let hasFailed: Bool = record.adoptionFault != nil || parts.contains { $0.item.state == .failed }
        let active: [RestorePart] = active
        let isAdopting: Bool = record.adoptionFault == nil && needsAdoption(active)
        return hasFailed && active.isEmpty && !isAdopting ? .failed : .running
    }

    /// The parts with what each waiting one waits for.
    var items: [ClusterRestoreView.Item] {
        let known: [String: RestorePart] = byID
        return parts.map { part in
            var item: ClusterRestoreView.Item = part.item
            let missing: [RestorePart] = part.needs.compactMap { known[$0] }.filter { !$0.isOver }
            guard item.state == .waiting, !missing.isEmpty else { return item }
            let names: String = missing.prefix(3).map(\.item.title).joined(separator: ", ")
            let failure: RestorePart? = missing.first { $0.item.state == .failed }
            item.reason = Reason(
                .waiting,
                "waits for the restore of \(names)\(missing.count > 3 ? " and \(missing.count - 3) more" : "")"
                    + (failure.map { "; \($0.item.title) has failed" } ?? ""), advice: failure?.item.reason?.advice)
            return item
        }
    }
}
