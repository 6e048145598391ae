// SPDX-License-Identifier: Apache-2.0
package import Model
package import Store

/// Decides when a cluster that turns on encryption takes its next step. Pure.
///
/// It keeps only counters and times. The stage is in the state, so a new leader starts with a new plan.
package struct EncryptionPlan: Sendable {
    package enum Report: Hashable, Sendable {
        /// The node's kernel is at the cluster's stage, and its key is in the state.
        case ready
        case behind
        case failed(Reason)
        case silent
    }

    package enum Action: Hashable, Sendable {
        case wait
        /// Send packets through all tunnels, and pass the result to `tested`.
        case test
        case take(EncryptionStep)
        /// A node fails after the last point of return.
        case report(Reason)
    }

    /// For all nodes to create their tunnels.
    package static let preparationMilliseconds: Int64 = 60_000
    /// The containers of a node whose daemon is down still send unencrypted packets, which the last stage drops.
    package static let silenceMilliseconds: Int64 = 120_000
    /// A lost WireGuard handshake is repeated after five seconds, and a firewall may have to open the port first.
    package static let testsMax: Int = 5

    package let stage: EncryptionStage
    /// When the wait for the nodes that are not ready began.
    private var since: Int64
    private var failedTests: Int = 0

    /// - Parameter now: monotonic milliseconds.
    package init(stage: EncryptionStage, now: Int64) {
        self.stage = stage
        since = now
    }

    /// - Parameter reports: of every node, by its name.
    package mutating func next(_ reports: [String: Report], now: Int64) -> Action {
        let waiting = reports.filter { $0.value != .ready }.sorted { $0.key < $1.key }
        var fault: Reason?
        for case (let node, .failed(let reason)) in waiting.reversed() {
            fault = Reason(reason.code, "node `\(node)`: \(reason.message)", advice: reason.advice)
        }
        guard stage == .testing else {
            if waiting.contains(where: { $0.value != .silent }) { since = now }
            if waiting.isEmpty || now - since >= Self.silenceMilliseconds { return .take(EncryptionStep(.on)) }
            return fault.map(Action.report) ?? .wait
        }
        if let fault { return .take(EncryptionStep(.off, failure: fault)) }
        guard let late = waiting.first?.key else {
            since = now
            return .test
        }
        guard now - since >= Self.preparationMilliseconds else { return .wait }
        let reason = Reason(
            .networkFailed, "node `\(late)` did not set up its tunnels in time",
            hint: "run `hivemind status` on that node, and then try again")
        return .take(EncryptionStep(.off, failure: reason))
    }

    /// - Parameter fault: nil if packets of both sizes passed every tunnel in both directions.
    package mutating func tested(fault: Reason?) -> Action {
        guard let fault else { return .take(EncryptionStep(.switching)) }
        failedTests += 1
        return failedTests < Self.testsMax ? .wait : .take(EncryptionStep(.off, failure: fault))
    }
}
