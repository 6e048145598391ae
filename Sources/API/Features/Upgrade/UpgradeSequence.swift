// SPDX-License-Identifier: Apache-2.0
internal import Model

/// The effects of a rolling upgrade. The CLI performs them through the API, and a daemon through calls to the nodes.
package protocol UpgradeSteps: Sendable {
    func status() async throws -> UpgradeView
    func begin() async throws
    func renew() async
    /// Releases the lock. If that fails, the lock expires.
    func end(isInterrupted: Bool) async
    /// Hands the packages to the node that passes them on.
    func storePackages() async throws -> [UpgradePackage]
    func prepare(_ node: String, sha256: String) async throws -> UpgradePackage
    /// - Returns: the snapshot's path.
    func saveSnapshot() async throws -> String
    func start(_ node: String, sha256: String) async throws
    /// The text of an error of `status` that a restarting node explains; nil for any other error.
    func transientReason(of error: any Error) -> String?
    func note(_ text: String) async
    /// Called before each restart, which may be that of the process that runs the sequence.
    func save(_ checkpoint: UpgradeSequence.Checkpoint) async throws
}

/// Carries out `UpgradePlan`. The nodes hold all state, so another run can continue where one stopped.
package struct UpgradeSequence: Sendable {
    /// Why an upgrade did not start or finish.
    package struct Failure: Error, Sendable {
        package enum Kind: Sendable { case conflict, rolledBack, timeout, general }

        package var kind: Kind
        package var message: String
        package var hint: String
    }

    /// An upgrade whose packages have passed their tests. A later version reads it, so fields may only be added.
    package struct Checkpoint: Codable, Hashable, Sendable {
        /// The checksum of each node's package.
        var targets: [String: String]
        /// Its nodes are sorted by name, and none is marked as upgraded yet.
        var result: UpgradeResult
        var started: [String] = []
    }

    private static let pollInterval: Duration = .milliseconds(250)
    private static let concurrentPreparations: Int = 4
    private static let resumeHint: String = "fix the cause, then run the command again to continue"

    private let steps: any UpgradeSteps
    private let isDryRun: Bool
    /// A little longer than a restarting node may be silent.
    private let patience: Duration

    package init(steps: any UpgradeSteps, lock: UpgradeLock, isDryRun: Bool) {
        self.steps = steps
        self.isDryRun = isDryRun
        patience = .milliseconds(lock.silenceMilliseconds + 5_000)
    }

    /// - Throws: `Failure`, `Problem`, or an error of the steps.
    package func perform() async throws -> UpgradeResult {
        let view: UpgradeView = try await begin()
        return try await holdingLock { try await upgrade(view) }
    }

    /// Continues with the lock that the nodes still hold.
    package func resume(_ checkpoint: Checkpoint) async throws -> UpgradeResult {
        try await holdingLock { try await restartNodes(checkpoint) }
    }

    private func holdingLock(_ work: () async throws -> UpgradeResult) async throws -> UpgradeResult {
        let renewal = Task {
            while !Task.isCancelled {
                await steps.renew()
                try? await Task.sleep(for: .milliseconds(500))
            }
        }
        let result: Result<UpgradeResult, any Error>
        do { result = .success(try await work()) } catch { result = .failure(error) }
        renewal.cancel()
        // A task of its own also runs after a cancellation.
        let isInterrupted: Bool = Task.isCancelled
        await Task { await steps.end(isInterrupted: isInterrupted) }.value
        return try result.get()
    }

    // MARK: - Checks

    /// Waits for a healthy cluster and locks it.
    private func begin() async throws -> UpgradeView {
        var (earlier, healthyAt, hasWaited) = (UpgradeView?.none, ContinuousClock.now, false)
        let end: ContinuousClock.Instant = .now + patience
        while true {
            let view: UpgradeView = try await steps.status()
            try UpgradePlan.check(view)
            let access: UpgradePlan.Access = UpgradePlan.access(view, earlier: earlier)
            guard access != .taken, ContinuousClock.now < end else {
                throw Failure(
                    kind: .conflict, message: "another upgrade is in progress", hint: "wait until it has finished")
            }
            earlier = view
            if access == .wait {
                if !hasWaited { await steps.note("waiting for an earlier upgrade to end") }
                (healthyAt, hasWaited) = (.now, true)
            } else if let obstacle = UpgradePlan.obstacle(view) {
                // A node that has just started needs a moment.
                guard ContinuousClock.now - healthyAt < .seconds(10) else {
                    throw Failure(
                        kind: .conflict, message: "cannot start the upgrade: \(obstacle)",
                        hint: "all nodes must be ready; check `hivemind node ls` and `hivemind status`")
                }
            } else {
                try await steps.begin()
                return view
            }
            try await Task.sleep(for: Self.pollInterval)
        }
    }

    /// - Returns: the version that the package's daemon reports on each node.
    private func prepare(_ names: [String], _ targets: [String: String]) async throws -> [String: String] {
        try await withThrowingTaskGroup(of: (String, String?).self) { group in
            var versions: [String: String] = [:]
            for (index, name) in names.enumerated() {
                if index >= Self.concurrentPreparations, let done = try await group.next() { versions[done.0] = done.1 }
                group.addTask {
                    let package: UpgradePackage = try await steps.prepare(name, sha256: targets[name] ?? "")
                    guard let failure = package.failure else { return (name, package.version) }
                    throw Failure(
                        kind: .rolledBack, message: "the package failed its test on node `\(name)`: \(failure)",
                        hint: "nothing was changed, and all nodes keep their version; use another package")
                }
            }
            for try await done in group { versions[done.0] = done.1 }
            return versions
        }
    }

    /// A call to a machine that lost power would otherwise wait for its long deadline.
    private func whileNodesAreUp<Value: Sendable>(
        _ work: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        try await withThrowingTaskGroup(of: Value.self) { group in
            defer { group.cancelAll() }
            group.addTask { try await work() }
            group.addTask {
                while true {
                    try await Task.sleep(for: .seconds(1))
                    guard let view = try? await steps.status() else { continue }
                    try UpgradePlan.check(view)
                }
            }
            guard let value = try await group.next() else { throw CancellationError() }
            return value
        }
    }

    // MARK: - The upgrade

    private func upgrade(_ view: UpgradeView) async throws -> UpgradeResult {
        let packages: [UpgradePackage] = try await steps.storePackages()
        var targets: [String: String] = [:]
        for node in view.nodes {
            guard let report = node.report else { continue }
            targets[node.name] = try UpgradePlan.choose(from: packages, for: node.name, report).sha256
        }
        let order: [String] = UpgradePlan.pending(view, targets: targets)
        if !order.isEmpty { await steps.note("testing the package on \(plural(order.count, "node"))") }
        let versions: [String: String] = try await whileNodesAreUp { [targets] in try await prepare(order, targets) }
        var result = UpgradeResult(dryRun: isDryRun, featureLevel: view.featureLevel, nodes: [])
        result.nodes = view.nodes.map { node in
            UpgradeResult.Node(
                name: node.name, previousVersion: node.version, version: versions[node.name] ?? node.version,
                status: .unchanged)
        }
        if let node = result.nodes.first(where: { UpgradePlan.isDowngrade(from: $0.previousVersion, to: $0.version) }) {
            await steps.note(
                "warning: this is a downgrade: the package has version \(node.version), and node `\(node.name)` runs "
                    + node.previousVersion)
        }
        if isDryRun { return result.marking(order, as: .planned) }
        if !order.isEmpty {
            let path: String = try await steps.saveSnapshot()
            await steps.note("saved a snapshot: \(path)")
            result.snapshot = path
        }
        return try await restartNodes(Checkpoint(targets: targets, result: result))
    }

    private func restartNodes(_ checkpoint: Checkpoint) async throws -> UpgradeResult {
        // The nodes that run the package, as long as others do not.
        var partial: [String] = []
        do { return try await restartNodes(checkpoint, partial: &partial) } catch {
            if !partial.isEmpty { await steps.note("upgraded so far: \(partial.joined(separator: ", "))") }
            throw error
        }
    }

    private func restartNodes(_ first: Checkpoint, partial: inout [String]) async throws -> UpgradeResult {
        var checkpoint: Checkpoint = first
        var end: ContinuousClock.Instant = .now + patience
        while true {
            var (view, step) = (UpgradeView?.none, UpgradePlan.Step.done)
            do {
                let current: UpgradeView = try await steps.status()
                (view, step) = (current, UpgradePlan.next(current, targets: checkpoint.targets))
                let rest: [String] = UpgradePlan.pending(current, targets: checkpoint.targets)
                partial = rest.isEmpty ? [] : current.nodes.filter { !rest.contains($0.name) }.map { "`\($0.name)`" }
            } catch {
                // The node that answers restarts too.
                guard let reason = steps.transientReason(of: error) else { throw error }
                step = .wait(reason: reason)
            }
            try Task.checkCancellation()
            // A new daemon that responds has its own deadlines.
            if view?.nodes.contains(where: { $0.report?.phase == .restarting }) == true { end = .now + patience }
            switch step {
            case .done:
                checkpoint.result.featureLevel = view?.featureLevel ?? 0
                return checkpoint.result.marking(checkpoint.started, as: .upgraded)
            case .upgrade(let name):
                guard !checkpoint.started.contains(name) else {
                    throw stopped(.general, "node `\(name)` restarted without the package")
                }
                await steps.note("upgrading `\(name)`\(name == view?.leader ? ", the leader" : "")")
                checkpoint.started.append(name)
                try await steps.save(checkpoint)
                try await steps.start(name, sha256: checkpoint.targets[name] ?? "")
                end = .now + patience
            case .rolledBack(let name, let reason):
                throw Failure(
                    kind: .rolledBack,
                    message: "the upgrade stopped: node `\(name)` failed and rolled back: \(reason)",
                    hint: "read the daemon's log on that node; " + Self.resumeHint)
            case .stop(let reason): throw stopped(.general, reason)
            case .wait(let reason):
                guard ContinuousClock.now < end else { throw stopped(.timeout, reason) }
                try await Task.sleep(for: Self.pollInterval)
            }
        }
    }

    private func stopped(_ kind: Failure.Kind, _ reason: String) -> Failure {
        Failure(
            kind: kind, message: "the upgrade stopped: \(reason)", hint: "check `hivemind node ls`; " + Self.resumeHint)
    }
}
