// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model

/// The end of a wait for an app. A default timeout starts again whenever the pull of one of its images makes progress, and it
/// ends early if the app needs a node that is down.
package struct WaitDeadline: Sendable {
    private static let checkInterval: Duration = .seconds(30)
    private static let nodeCheckInterval: Duration = .seconds(3)
    private static let mark: Duration = Duration(secondsComponent: 0, attosecondsComponent: 1)

    private let timeout: Duration
    /// On the reporter's clock.
    package private(set) var end: Duration
    private var checkedAt: Duration
    private var nodesCheckedAt: Duration
    private var reports: Set<String> = []

    /// Marks a timeout as one that the user has not chosen. No flag can give attoseconds, so the mark survives on the way
    /// through all the functions that pass a timeout on.
    package static func byDefault(_ timeout: Duration) -> Duration { timeout + mark }

    package init(timeout: Duration, started: Duration) {
        self.timeout = timeout
        end = started + timeout
        checkedAt = started
        nodesCheckedAt = started
    }

    private var isDefault: Bool { timeout.components.attoseconds % 1_000_000_000 == 1 }

    /// Why further waiting is useless. A user who chose a timeout gets all of it, for example to wait for a reboot.
    mutating func downNode(at now: Duration, app: String, _ client: Client) async -> Reason? {
        guard isDefault, now - nodesCheckedAt >= Self.nodeCheckInterval else { return nil }
        nodesCheckedAt = now
        guard let view: AppView = try? await client.silent.call(AppAPI.get, app).value else { return nil }
        // Below feature level 8, a deletion waits for the node.
        let reasons: [Reason?] = view.status == .deleting ? [view.reason] : view.warnings ?? []
        return reasons.compactMap(\.self).first { $0.code == .nodeLost }
    }

    package mutating func update(at now: Duration, app: String, _ client: Client) async {
        guard isDefault, now - checkedAt >= Self.checkInterval else { return }
        checkedAt = now
        // Without an answer, the deadline stays as it is.
        let tasks = (try? await client.silent.call(TaskAPI.list, query: [("app", app)]).value.items) ?? []
        let current = Set(tasks.compactMap(\.reason).filter { $0.cause == .pulling }.map(\.message))
        if !current.isSubset(of: reports) { end = now + timeout }
        reports = current
    }
}
