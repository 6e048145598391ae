// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model

/// The end of a wait for an app. A default timeout starts again whenever the pull of one of its images makes progress, and it
/// ends early if the app needs a node that is down.
package struct WaitDeadline: Sendable {
    private static let checkInterval: Duration = .seconds(30)
    private static let nodeCheckInterval: Duration = .seconds(3)

    private let timeout: WaitTimeout
    /// On the reporter's clock.
    package private(set) var end: Duration
    private var checkedAt: Duration
    private var nodesCheckedAt: Duration
    private var reports: Set<String> = []

    package init(timeout: WaitTimeout, started: Duration) {
        self.timeout = timeout
        end = started + timeout.duration
        checkedAt = started
        nodesCheckedAt = started
    }

    /// Why further waiting is useless. A user who chose a timeout gets all of it, for example to wait for a reboot.
    mutating func downNode(at now: Duration, app: String, _ client: Client) async -> Reason? {
        guard timeout.isDefault, now - nodesCheckedAt >= Self.nodeCheckInterval else { return nil }
        nodesCheckedAt = now
        guard let view: AppView = try? await client.silent.call(AppAPI.get, app).value else { return nil }
        let reasons: [Reason?] = view.status == .deleting ? [view.reason] : view.warnings ?? []
        return reasons.compactMap(\.self).first { $0.code == .nodeLost }
    }

    package mutating func update(at now: Duration, app: String, _ client: Client) async {
        guard timeout.isDefault, now - checkedAt >= Self.checkInterval else { return }
        checkedAt = now
        // Without an answer, the deadline stays as it is.
        let tasks = (try? await client.silent.call(TaskAPI.list, query: [("app", app)]).value.items) ?? []
        let current = Set(tasks.compactMap(\.reason).filter { $0.cause == .pulling }.map(\.message))
        if !current.isSubset(of: reports) { end = now + timeout.duration }
        reports = current
    }
}
