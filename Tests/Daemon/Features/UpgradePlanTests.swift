// SPDX-License-Identifier: Apache-2.0
import Expectations
import FeatureAPI
import Model
import Synchronization
import Testing

@Suite struct UpgradePlanTests {
    private typealias Change = (inout UpgradeView) -> Void

    private static let report = UpgradeReport(architecture: "amd64", needsDeb: false, newestLevel: 6)
    private static let targets: [String: String] = ["a": "new", "b": "new", "c": "new", "d": "new"]

    /// `a` leads, and `d` has no vote.
    private static func cluster(_ change: Change = { _ in }) -> UpgradeView {
        let nodes: [UpgradeView.Node] = ["a", "b", "c", "d"].map { (name: String) in
            UpgradeView.Node(name: name, version: "0.3.0", state: "ready", isVoter: name != "d", report: report)
        }
        var view = UpgradeView(leader: "a", featureLevel: 6, nodes: nodes)
        change(&view)
        return view
    }

    private static func upgradeAll(_ view: inout UpgradeView, newestLevel: Int) {
        for index in view.nodes.indices {
            view.nodes[index].report?.installed = "new"
            view.nodes[index].report?.newestLevel = newestLevel
        }
    }

    @Test func `the next step follows from the state of the nodes`() {
        let cases: [(UpgradePlan.Step, Change)] = [
            (.upgrade(node: "d"), { _ in }),
            (.upgrade(node: "b"), { $0.nodes[3].report?.installed = "new" }),
            (.wait(reason: "node `b` is not responding"), { $0.nodes[1].report = nil }),
            (.wait(reason: "node `b` is restarting"), { $0.nodes[1].report?.phase = .restarting }),
            (.wait(reason: "node `b` is not healthy: full"), { $0.nodes[1].report?.fault = "full" }),
            (.wait(reason: "node `b` is suspect"), { $0.nodes[1].state = "suspect" }),
            (.wait(reason: "the cluster has no leader"), { $0.leader = nil }),
            (.rolledBack(node: "b", reason: "crash"), { $0.nodes[1].report?.failure = "crash" }),
            (.stop(reason: "node `b` is down"), { $0.nodes[1].state = "down" }),
            (.stop(reason: "node `e` joined during the upgrade"), { $0.nodes[3].name = "e" }),
            (.wait(reason: "the feature level has not risen to 7 yet"), { Self.upgradeAll(&$0, newestLevel: 7) }),
            (.done, { Self.upgradeAll(&$0, newestLevel: 6) }),
        ]
        for (step, change) in cases { expectEqual(UpgradePlan.next(Self.cluster(change), targets: Self.targets), step) }
    }

    /// A cluster whose nodes install a package at once. The restart of `b` ends the process that runs the sequence.
    private final class Steps: UpgradeSteps {
        struct Restart: Error {}

        let state = Mutex<(view: UpgradeView, started: [String], saved: UpgradeSequence.Checkpoint?)>(
            (UpgradePlanTests.cluster(), [], nil))
        private let package = UpgradePackage(sha256: "new", format: .archive, version: "0.4.0", architecture: nil)

        func status() -> UpgradeView { state.withLock { $0.view } }
        func begin() {}
        func renew() {}
        func end(isInterrupted: Bool) {}
        func storePackages() -> [UpgradePackage] { [package] }
        func prepare(_ node: String, sha256: String) -> UpgradePackage { package }
        func saveSnapshot() -> String { "snapshot" }
        func transientReason(of error: any Error) -> String? { nil }
        func note(_ text: String) {}
        func save(_ checkpoint: UpgradeSequence.Checkpoint) { state.withLock { $0.saved = checkpoint } }

        func start(_ node: String, sha256: String) throws {
            state.withLock { state in
                state.started.append(node)
                for index in state.view.nodes.indices where state.view.nodes[index].name == node {
                    state.view.nodes[index].report?.installed = sha256
                }
            }
            if node == "b" { throw Restart() }
        }
    }

    @Test func `an upgrade continues from its checkpoint after the restart of the node that runs it`() async throws {
        let (steps, lock) = (Steps(), UpgradeLock(id: "a", timeoutMilliseconds: 1_000))
        let planned = try await UpgradeSequence(steps: steps, lock: lock, isDryRun: true).perform()
        #expect(planned.nodes.allSatisfy { $0.status == .planned } && steps.state.withLock { $0.started.isEmpty })
        let sequence = UpgradeSequence(steps: steps, lock: lock, isDryRun: false)
        await #expect(throws: Steps.Restart.self) { try await sequence.perform() }
        let stored = try JSON.encode(steps.state.withLock { $0.saved })
        let result = try await sequence.resume(try JSON.decode(UpgradeSequence.Checkpoint.self, from: stored))
        expectEqual(steps.state.withLock { $0.started }, ["d", "b", "c", "a"])
        expectEqual(result.nodes.map(\.name), ["d", "b", "c", "a"])
        expectEqual(result.snapshot, "snapshot")
        #expect(result.nodes.allSatisfy { $0.status == .upgraded && $0.version == "0.4.0" })
    }

    @Test func `each node is upgraded once and the leader last, wherever leadership moves`() {
        let voters: [String] = ["a", "b", "c"]
        // Every sequence of leaders over four steps.
        for sequence in 0..<81 {
            var (view, rest) = (Self.cluster(), sequence)
            var upgraded: [String] = []
            while case .upgrade(let name) = UpgradePlan.next(view, targets: Self.targets), upgraded.count < 5 {
                #expect(name != view.leader || upgraded.count == 3, "sequence \(sequence)")
                upgraded.append(name)
                for index in view.nodes.indices where view.nodes[index].name == name {
                    view.nodes[index].report?.installed = "new"
                }
                (view.leader, rest) = (voters[rest % 3], rest / 3)
            }
            expectEqual(upgraded.sorted(), ["a", "b", "c", "d"], "sequence \(sequence)")
        }
    }

    @Test func `a lock is taken while it is renewed, and free once it is stale`() {
        func locked(idle: Int64, renewals: Int) -> UpgradeView {
            Self.cluster { view in
                view.nodes[0].report?.lockIdleMilliseconds = idle
                view.nodes[0].report?.lockRenewals = renewals
            }
        }
        let cases: [(UpgradePlan.Access, UpgradeView)] = [
            (.free, Self.cluster()), (.wait, locked(idle: 4_999, renewals: 1)), (.taken, locked(idle: 0, renewals: 2)),
            (.free, locked(idle: 5_000, renewals: 1)),
            (.wait, Self.cluster { $0.nodes[2].report?.phase = .restarting }),
        ]
        let earlier: UpgradeView = locked(idle: 0, renewals: 1)
        for (access, view) in cases { expectEqual(UpgradePlan.access(view, earlier: earlier), access) }
    }

    @Test func `a node gets the package of its architecture and installation`() {
        let packages: [UpgradePackage] = [
            UpgradePackage(sha256: "amd64 deb", format: .deb, version: nil, architecture: "amd64"),
            UpgradePackage(sha256: "amd64 archive", format: .archive, version: nil, architecture: "amd64"),
            UpgradePackage(sha256: "arm64 archive", format: .archive, version: nil, architecture: "arm64"),
        ]
        let cases: [(architecture: String, needsDeb: Bool, expected: String?)] = [
            ("amd64", true, "amd64 deb"), ("amd64", false, "amd64 archive"), ("arm64", false, "arm64 archive"),
            ("arm64", true, nil), ("riscv64", false, nil),
        ]
        for (architecture, needsDeb, expected) in cases {
            let report = UpgradeReport(architecture: architecture, needsDeb: needsDeb, newestLevel: 6)
            let chosen: String? = try? UpgradePlan.choose(from: packages, for: "a", report).sha256
            expectEqual(chosen, expected)
        }
    }
}
