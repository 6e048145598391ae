// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import FeatureAPI
package import Model

/// Compares declarations with the objects that exist, and returns the next write for each. It keeps no memory, so a
/// new leader continues after any step.
package struct AutomationPlan: Sendable {
    package enum Step: Hashable, Encodable, Sendable {
        case put(ObjectSettings)
        case remove
        case pause(Bool)
    }

    package struct Item: Hashable, Sendable {
        package var view: DeclarationView
        package var step: Step?
    }

    /// The value of a schedule's mark while it is paused because its service is stopped. A user's pause has no mark.
    private static let stoppedMark: String = "stopped"
    /// A write sets the time of the next run, so a schedule is not written this shortly before a run.
    private static let quietMilliseconds: Int64 = 2000

    /// If two declare the same object, the first one counts.
    package var declarations: [Declaration] = []
    /// All declared objects, and those of users that have the identity of a declaration.
    package var existing: [DeclarationID: ExistingObject] = [:]
    /// Volumes without a node or without their data. No node can check their backup target.
    package var unplacedVolumes: Set<ObjectKey> = []

    /// Why a suspended backup rule waits for a restore of its volume.
    package var waitingBackups: [DeclarationID: Reason] = [:]

    package init() {}

    package func items(now: Timestamp) -> [Item] {
        var owners: [DeclarationID: ObjectKey] = [:]
        var items: [Item] = []
        for wanted in declarations {
            if let problem = wanted.conflict(with: existing[wanted.id], owner: owners[wanted.id]) {
                let reason: Reason = Reason(.waiting, problem.detail, advice: problem.advice)
                items.append(
                    Item(view: DeclarationView(wanted.id, app: wanted.app.name, state: .failed, reason: reason)))
                continue
            }
            owners[wanted.id] = wanted.app
            let (state, step): (DeclarationView.State, Step?) = next(for: wanted, now: now)
            let reason: Reason? = state == .waiting ? waitingBackups[wanted.id] : nil
            items.append(
                Item(view: DeclarationView(wanted.id, app: wanted.app.name, state: state, reason: reason), step: step))
        }
        let orphans: [DeclarationID] = existing.filter { $0.value.settings.isDeclared && owners[$0.key] == nil }
            .keys.sorted { ($0.key, $0.description) < ($1.key, $1.description) }
        // The old target keeps getting backups until the new one works.
        let unprotected: Set<ObjectKey> = Set(
            items.map(\.view).filter { $0.kind == .backup && $0.state != .active }.map(\.id.key))
        let removals: [Item] = orphans.filter { $0.kind != .backup || !unprotected.contains($0.key) }
            .map { Item(view: DeclarationView($0, app: nil, state: .removing), step: .remove) }
        return removals + items
    }

    private func next(for wanted: Declaration, now: Timestamp) -> (DeclarationView.State, Step?) {
        let object: ExistingObject? = existing[wanted.id]
        if case .schedule(let cron) = wanted.settings {
            return Self.next(for: cron, object, isStopped: wanted.isServiceStopped, now: now)
        }
        if let object, object.settings.isDeclared {
            // A new rule does not count the backups of the deleted volume, so it does not prune them.
            if object.isPaused, waitingBackups[wanted.id] == nil { return (.pending, .remove) }
            if wanted.isMet(by: object.settings) { return (object.isPaused ? .waiting : .active, nil) }
        }
        if wanted.id.kind != .autoscale, unplacedVolumes.contains(wanted.id.key) { return (.waiting, nil) }
        return (.pending, .put(wanted.settings))
    }

    /// The mark is written before the pause and removed after the resume.
    private static func next(
        for given: CronRequest, _ object: ExistingObject?, isStopped: Bool, now: Timestamp
    ) -> (DeclarationView.State, Step?) {
        var cron: CronRequest = given
        guard let object, case .schedule(let stored) = object.settings else { return (.pending, .put(.schedule(cron))) }
        let isMarked: Bool = stored.spec.service.labels[DeclaredSchedule.label] == stoppedMark
        if isMarked, object.isPaused != isStopped { return (.pending, .pause(isStopped)) }
        if isStopped, isMarked || !object.isPaused { cron.spec.service.labels[DeclaredSchedule.label] = stoppedMark }
        if cron == stored { return (.active, nil) }
        let isDue: Bool = !isStopped && !object.isPaused && object.nextAt.map { $0 - now < quietMilliseconds } == true
        return (.pending, isDue ? nil : .put(.schedule(cron)))
    }
}
