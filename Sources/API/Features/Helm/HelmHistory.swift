// SPDX-License-Identifier: Apache-2.0
package import Model

// How a release changes. Pure.
extension HelmRelease {
    package static let lockMilliseconds: Int64 = 15_000
    package static let historyDefault: Int = 10
    package static let historyMax: Int = 25
    private static let descriptionMax: Int = 500

    /// The release as it is at this time: an operation whose lock has expired has failed.
    package func at(_ now: Timestamp) -> HelmRelease {
        guard let operation, operation.expiresAt < now else { return self }
        var release: HelmRelease = self
        release.operation = nil
        release.fail(operation.action, "The \(operation.action.rawValue) was interrupted", at: operation.expiresAt)
        if operation.action != .uninstall, let last = history.indices.last {
            release.history[last].interrupted = operation.action
        }
        return release
    }

    /// - Parameter sizeBytes: the size of the request's content.
    package mutating func begin(
        _ request: HelmBegin, by actor: String, restricted: Bool, sizeBytes: Int, now: Timestamp
    ) throws(Problem) {
        if operation?.id != request.id { self = at(now) }
        if let operation, operation.id != request.id { throw busy(operation) }
        guard request.after == revision else {
            throw Problem(
                .conflict, "another command changed release `\(name)` in the meantime; nothing was changed",
                hint: "check `hivemind helm history \(name)`, then try again")
        }
        if let operation { fail(operation.action, request.failure ?? "Failed", at: now) }
        operation = Operation(id: request.id, action: request.action, by: actor, expiresAt: now + Self.lockMilliseconds)
        if request.action == .uninstall {
            guard !history.isEmpty else { throw Self.unknown(name) }
            return summarize()
        }
        guard let chart: HelmChart = request.chart, request.content != nil else {
            throw Problem(.badRequest, "`chart` and `content` are required")
        }
        let pending: Status =
            request.action == .install
            ? .pendingInstall : request.action == .upgrade ? .pendingUpgrade : .pendingRollback
        history.append(
            Revision(
                revision: revision + 1, status: pending, chart: chart,
                description: String((request.description ?? "").prefix(Self.descriptionMax)), updatedAt: now,
                updatedBy: actor, restricted: restricted, sizeBytes: sizeBytes))
        own(objects + (request.objects ?? []).without(objects))
        if request.spansNamespaces == true { spansNamespaces = true }
        // The deployed revision stays, because a failure returns to it.
        let most: Int = min(max(1, request.historyMax ?? Self.historyDefault), Self.historyMax)
        while history.count > most, let oldest = history.dropLast().firstIndex(where: { !$0.status.isInstalled }) {
            history.remove(at: oldest)
        }
        summarize()
    }

    /// An expired lock can be renewed as long as no other operation has started.
    package mutating func renew(_ id: String, detached: Bool? = nil, now: Timestamp) throws(Problem) {
        _ = try held(by: id)
        operation?.expiresAt = now + Self.lockMilliseconds
        operation?.detached = detached
    }

    /// The holder stops at its next renewal. The lock lasts until it expires, so the next operation does not overlap with it.
    package mutating func revoke(_ id: String) throws(Problem) {
        let holder = try held(by: id)
        guard holder.detached == true else { throw busy(holder) }
        operation?.id = "revoked"
    }

    /// Leaves the history empty if the release is to be deleted.
    package mutating func end(_ request: HelmEnd, now: Timestamp) throws(Problem) {
        let action: Action = try held(by: request.id).action
        operation = nil
        if let owned = request.objects { own(owned) }
        if request.purge == true { history = [] }
        if let failure = request.failure {
            // An uninstall that removed nothing leaves the revision as it was.
            if action != .uninstall || request.objects != nil { fail(action, failure, at: now) }
        } else {
            for index in history.indices where history[index].status.isInstalled {
                history[index].status = .superseded
            }
            setLatest(
                action == .uninstall ? .uninstalled : .deployed,
                action == .uninstall ? "Uninstallation complete" : nil, at: now)
        }
        summarize()
    }

    package static func unknown(_ name: String) -> Problem {
        Problem(.notFound, "release `\(name)` not found", hint: "run `hivemind helm list` to see the releases")
    }

    package func busy(_ operation: Operation) -> Problem {
        Problem(
            .conflict,
            "another operation is in progress on release `\(name)`: \(operation.action.rawValue) by \(operation.by); "
                + "nothing was changed",
            hint: "try again when `hivemind helm status \(name)` shows that it has ended")
    }

    private func held(by id: String) throws(Problem) -> Operation {
        guard let operation, operation.id == id else {
            throw Problem(
                .conflict, "this command lost its lock on release `\(name)` to another command",
                hint: "run `hivemind helm history \(name)` to see what happened")
        }
        return operation
    }

    private mutating func own(_ owned: [HelmObject]) {
        objects = owned
        if owned.contains(where: { $0.namespace != namespace }) { spansNamespaces = true }
    }

    /// A release stays installed after a failed uninstall, so that an upgrade does not run its install hooks again.
    private mutating func fail(_ action: Action, _ description: String, at now: Timestamp) {
        guard action == .uninstall, let latest: Status = history.last?.status else {
            return setLatest(.failed, description, at: now)
        }
        setLatest(latest == .deployed ? .uninstalling : latest, description, at: now)
    }

    private mutating func setLatest(_ status: Status, _ description: String?, at now: Timestamp) {
        guard let last = history.indices.last else { return }
        history[last].status = status
        history[last].updatedAt = now
        if let description { history[last].description = String(description.prefix(Self.descriptionMax)) }
        summarize()
    }

    private mutating func summarize() {
        guard let latest: Revision = history.last else { return }
        revision = latest.revision
        status = operation?.action == .uninstall ? .uninstalling : latest.status
        chart = latest.chart.text
        appVersion = latest.chart.appVersion
        updatedAt = latest.updatedAt
    }
}
