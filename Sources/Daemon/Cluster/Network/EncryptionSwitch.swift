// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import ClusterMembership
package import Control
internal import DaemonSupport
internal import Logging
internal import Model
package import Replication
package import Store

/// Turns on encryption in a running cluster: `start` checks the nodes, and the leader then takes the steps.
package struct EncryptionSwitch: Controller {
    package struct Progress: Sendable {
        var plan: EncryptionPlan
        /// Nodes acknowledge the state from this index on, so that the stage of an earlier attempt does not count.
        var index: UInt64
    }

    package static let name: String = "encryption"
    private static let callLimit: Duration = .seconds(5)
    /// The first check makes the kernel load its module.
    private static let checkLimit: Duration = .seconds(15)

    private let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    // MARK: - The request

    /// Changes nothing.
    /// - Returns: the command that starts it; nil if the cluster already is as requested, or on its way.
    func check(encrypt: Bool) async throws -> SetNetwork? {
        try await backend.catchUp()
        let (stage, nodes) = try await backend.state.read { (try $0.settings().encryptionStage, try $0.nodes()) }
        guard encrypt || stage == .off else {
            throw Problem(.conflict, "encryption cannot be turned off").at("encrypt")
        }
        guard encrypt, stage == .off else { return nil }
        guard nodes.count > 1 else {
            if let problem = try await backend.effects.networking.problemOfEncryption() { throw problem.at("encrypt") }
            return SetNetwork(isEncrypted: true)
        }
        guard backend.membership.cluster?.isFixed != true else {
            throw Problem(.conflict, "a cluster with a fixed list of peers has no overlay network to encrypt")
        }
        let answers = await backend.calls.answers(
            to: EncryptionCall.encryptionCheck, of: nodes, deadline: Self.checkLimit)
        let faults: [(node: String, reason: Reason)] = answers.compactMap { node, answer in
            switch answer {
            case .success(let answer): answer.fault.map { (node.name, $0) }
            case .failure(let error):
                (
                    node.name,
                    Reason(
                        .networkFailed, "it does not respond: \(failureText(error))",
                        advice: "start the node, or remove it if it is gone: \(FixAction(.nodeRemove, [node.name]))"
                    )
                )
            }
        }
        guard let first = faults.first else { return SetNetwork(EncryptionStep(.testing)) }
        let others = faults.dropFirst().prefix(10).map { "`\($0.node)`" }.joined(separator: ", ")
        throw Problem(
            .conflict,
            "cannot turn on encryption, and nothing was changed: node `\(first.node)`: \(first.reason.message)"
                + (others.isEmpty ? "" : " (the check also failed on \(others))"), advice: first.reason.advice
        ).at("encrypt")
    }

    // MARK: - The leader

    package func allKeys(in state: StateView) throws -> [WholeCluster] {
        try state.settings().isTurningOnEncryption ? [WholeCluster()] : []
    }

    package func keys(for touched: Touched, in state: StateView) throws -> [WholeCluster] {
        touched.nodes ? try allKeys(in: state) : []
    }

    package func makeMemory() -> Progress? { nil }

    package func reconcile(_: WholeCluster, _ memory: inout Progress?, as leader: Authority) async throws -> NextRun {
        let (settings, nodes, keys, index) = try await backend.state.read {
            (try $0.settings(), try $0.nodes(), try $0.nodeKeys(), try $0.meta().appliedIndex)
        }
        guard settings.isTurningOnEncryption else { return .done }
        let stage = settings.encryptionStage
        var progress = Progress(plan: EncryptionPlan(stage: stage, now: Clock.monotonic()), index: index)
        if let memory, memory.plan.stage == stage { progress = memory }
        var action = progress.plan.next(await reports(of: nodes, keys: keys, progress), now: Clock.monotonic())
        if action == .test { action = progress.plan.tested(fault: await test(nodes)) }
        memory = progress
        switch action {
        case .wait, .test: return .after(.milliseconds(500))
        case .report(let reason): throw Problem(.conflict, reason.message, advice: reason.advice)
        case .take(let step):
            try await backend.write(.setNetwork(SetNetwork(step)))
            memory = nil
            backend.log.notice(
                "encryption reached another stage",
                metadata: ["stage": "\(step.stage.rawValue)", "reason": "\(step.failure?.message ?? "-")"])
            return .after(.zero)
        }
    }

    private func reports(of nodes: [NodeRow], keys: [NodeID: EncryptedEnd], _ progress: Progress) async -> [String:
        EncryptionPlan.Report]
    {
        let call = EncryptionCall.encryptionProgress(since: progress.index)
        var reports: [String: EncryptionPlan.Report] = [:]
        for (node, result) in await backend.calls.answers(to: call, of: nodes, deadline: Self.callLimit) {
            guard let answer = try? result.get() else {
                reports[node.name] = .silent
                continue
            }
            let isReady = answer.stage == progress.plan.stage && keys[node.id] != nil
            reports[node.name] = answer.fault.map { .failed($0) } ?? (isReady ? .ready : .behind)
        }
        return reports
    }

    private func test(_ nodes: [NodeRow]) async -> Reason? {
        let call = EncryptionCall.encryptionTest(nonce: randomBytes(16))
        let answers = await backend.calls.answers(
            to: call, of: nodes, deadline: EncryptionCall.testLimit + Self.callLimit)
        // A silent node also fails the tests of the others, so it is named first.
        for case (let node, .failure(let error)) in answers {
            return Reason(.networkFailed, "node `\(node.name)` could not test its tunnels: \(failureText(error))")
        }
        return answers.lazy.compactMap { try? $0.answer.get().fault }.first
    }
}
