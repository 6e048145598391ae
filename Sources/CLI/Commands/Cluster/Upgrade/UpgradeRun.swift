// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Console
internal import FeatureAPI
internal import Model

/// Carries out `UpgradePlan` through the API. The nodes hold all state, so another run can continue where one stopped.
struct UpgradeRun: Sendable {
    private static let pollInterval: Duration = .milliseconds(250)
    private static let concurrentPreparations: Int = 4
    private static let resumeHint: String = "fix the cause, then run the command again to continue"

    let client: Client
    let output: Output
    let lock: UpgradeLock
    let isDryRun: Bool

    /// A little longer than a restarting node may be silent.
    private var patience: Duration { .milliseconds(lock.silenceMilliseconds + 5_000) }

    func perform(_ files: [PackageFile]) async throws -> UpgradeResult {
        let view: UpgradeView = try await begin()
        let renewal = Task {
            while !Task.isCancelled {
                _ = try? await client.send(UpgradeAPI.renew, body: lock, timeout: .seconds(10))
                try? await Task.sleep(for: .milliseconds(500))
            }
        }
        let result: Result<UpgradeResult, any Error>
        do { result = .success(try await upgrade(view, files)) } catch { result = .failure(error) }
        renewal.cancel()
        // A task of its own also runs after Ctrl-C. If the request fails, the lock expires.
        _ = await Task { try? await client.send(UpgradeAPI.end, body: lock, timeout: .seconds(10)) }.value
        return try result.get()
    }

    // MARK: - Checks

    /// Waits for a healthy cluster and locks it.
    private func begin() async throws -> UpgradeView {
        var (earlier, healthyAt, progress) = (
            UpgradeView?.none, ContinuousClock.now, Progress(terminal: output.terminal)
        )
        let end: ContinuousClock.Instant = .now + patience
        defer { progress.clear() }
        while true {
            let view: UpgradeView = try await firstView()
            try translated { try UpgradePlan.check(view) }
            let access: UpgradePlan.Access = UpgradePlan.access(view, earlier: earlier)
            guard access != .taken, ContinuousClock.now < end else {
                throw CLIError(.conflict, "another upgrade is in progress", hint: "wait until it has finished")
            }
            earlier = view
            if access == .wait {
                healthyAt = .now
                if !output.format.isForPrograms { progress.update([("lock", "waiting for an earlier upgrade to end")]) }
            } else if let obstacle = UpgradePlan.obstacle(view) {
                // A node that has just started needs a moment.
                guard ContinuousClock.now - healthyAt < .seconds(10) else {
                    throw CLIError(
                        .conflict, "cannot start the upgrade: \(obstacle.printable)",
                        hint: "all nodes must be ready; check `hivemind node ls` and `hivemind status`")
                }
            } else {
                _ = try await client.send(UpgradeAPI.begin, body: lock)
                return view
            }
            try await Task.sleep(for: Self.pollInterval)
        }
    }

    private func firstView() async throws -> UpgradeView {
        do { return try await client.call(UpgradeAPI.status).value } catch let error as CLIError
            where error.exit == .notFound
        {
            throw CLIError(
                .conflict, "this node runs 0.2.0 or older, and `cluster upgrade` needs 0.3.0 or later",
                hint: UpgradePlan.manualSteps)
        }
    }

    private func upload(_ file: PackageFile) async throws -> UpgradePackage {
        output.note("uploading `\(file.name)`")
        do {
            let reply: APIReply = try await client.send(
                UpgradeAPI.upload, query: [("lock", lock.id), ("sha256", file.sha256)], body: .file(file.path),
                timeout: .seconds(1800))
            let answer: Answer<UpgradePackage> = try client.decode(reply)
            return answer.value
        } catch var error as CLIError {
            error.message = "`\(file.name)`: \(error.message)"
            throw error
        }
    }

    /// - Returns: the version that the package's daemon reports on each node.
    private func prepare(_ names: [String], _ targets: [String: String]) async throws -> [String: String] {
        try await withThrowingTaskGroup(of: (String, String?).self) { group in
            var versions: [String: String] = [:]
            for (index, name) in names.enumerated() {
                if index >= Self.concurrentPreparations, let done = try await group.next() { versions[done.0] = done.1 }
                let request = NodeUpgradeRequest(lock: lock.id, sha256: targets[name] ?? "")
                group.addTask {
                    let package: UpgradePackage =
                        try await client.call(UpgradeAPI.prepare, name, body: request, timeout: .seconds(1800)).value
                    guard let failure = package.failure else { return (name, package.version) }
                    throw CLIError(
                        .rolledBack, "the package failed its test on node `\(name)`: \(failure.printable)",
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
                    guard let view = try? await client.call(UpgradeAPI.status).value else { continue }
                    try translated { try UpgradePlan.check(view) }
                }
            }
            guard let value = try await group.next() else { throw CancellationError() }
            return value
        }
    }

    // MARK: - The upgrade

    private func upgrade(_ view: UpgradeView, _ files: [PackageFile]) async throws -> UpgradeResult {
        var packages: [UpgradePackage] = []
        for file in files { packages.append(try await upload(file)) }
        var targets: [String: String] = [:]
        for node in view.nodes {
            guard let report = node.report else { continue }
            targets[node.name] = try translated { try UpgradePlan.choose(from: packages, for: node.name, report) }
                .sha256
        }
        var order: [String] = UpgradePlan.pending(view, targets: targets)
        if !order.isEmpty { output.note("testing the package on \(plural(order.count, "node"))") }
        let versions: [String: String] = try await whileNodesAreUp { [order, targets] in
            try await prepare(order, targets)
        }
        for node in view.nodes {
            guard let version = versions[node.name], UpgradePlan.isDowngrade(from: node.version, to: version)
            else { continue }
            output.note(
                "warning: this is a downgrade: the package has version \(version), and node `\(node.name)` runs "
                    + node.version.printable)
            break
        }
        var result = UpgradeResult(dryRun: isDryRun, featureLevel: view.featureLevel, nodes: [])
        if !isDryRun {
            if !order.isEmpty { result.snapshot = try await saveSnapshot() }
            (order, result.featureLevel) = try await restartNodes(targets)
        }
        let unchanged: [UpgradeView.Node] = view.nodes.filter { !order.contains($0.name) }
        for node in unchanged + order.compactMap({ name in view.nodes.first { $0.name == name } }) {
            result.nodes.append(
                UpgradeResult.Node(
                    name: node.name, previousVersion: node.version, version: versions[node.name] ?? node.version,
                    status: !order.contains(node.name) ? .unchanged : isDryRun ? .planned : .upgraded))
        }
        return result
    }

    private func saveSnapshot() async throws -> String {
        let path: String = try await client.call(SnapshotAPI.create, timeout: .seconds(1800)).value.path
        output.note("saved a snapshot: \(path.printable)")
        return path
    }

    /// - Returns: the nodes in the order of their upgrades, and the feature level.
    private func restartNodes(_ targets: [String: String]) async throws -> ([String], Int) {
        var started: [String] = []
        // The nodes that run the package, as long as others do not.
        var partial: [String] = []
        defer {
            if !partial.isEmpty { output.note("upgraded so far: \(partial.joined(separator: ", ").printable)") }
        }
        var end: ContinuousClock.Instant = .now + patience
        while true {
            var (view, step) = (UpgradeView?.none, UpgradePlan.Step.done)
            do {
                let current: UpgradeView = try await client.call(UpgradeAPI.status, timeout: .seconds(10)).value
                (view, step) = (current, UpgradePlan.next(current, targets: targets))
                let rest: [String] = UpgradePlan.pending(current, targets: targets)
                partial = rest.isEmpty ? [] : current.nodes.filter { !rest.contains($0.name) }.map { "`\($0.name)`" }
            } catch let error as CLIError where [.connection, .timeout, .general].contains(error.exit) {
                // The node that this client talks to restarts too.
                step = .wait(reason: error.message)
            }
            // A new daemon that responds has its own deadlines.
            if view?.nodes.contains(where: { $0.report?.phase == .restarting }) == true { end = .now + patience }
            switch step {
            case .done: return (started, view?.featureLevel ?? 0)
            case .upgrade(let name):
                guard !started.contains(name) else {
                    throw stopped(.general, "node `\(name)` restarted without the package")
                }
                output.note("upgrading `\(name)`\(name == view?.leader ? ", the leader" : "")")
                started.append(name)
                let request = NodeUpgradeRequest(lock: lock.id, sha256: targets[name] ?? "")
                _ = try await client.send(UpgradeAPI.start, name, body: request)
                end = .now + patience
            case .rolledBack(let name, let reason):
                throw CLIError(
                    .rolledBack, "the upgrade stopped: node `\(name)` failed and rolled back: \(reason.printable)",
                    hint: "read the daemon's log on that node; " + Self.resumeHint)
            case .stop(let reason): throw stopped(.general, reason)
            case .wait(let reason):
                guard ContinuousClock.now < end else { throw stopped(.timeout, reason) }
                try await Task.sleep(for: Self.pollInterval)
            }
        }
    }

    private func stopped(_ exit: CLIExitStatus, _ reason: String) -> CLIError {
        CLIError(exit, "the upgrade stopped: \(reason.printable)", hint: "check `hivemind node ls`; " + Self.resumeHint)
    }

    private func translated<Value>(_ check: () throws -> Value) throws -> Value {
        do { return try check() } catch let problem as Problem {
            throw CLIError(
                Client.exitStatus(code: problem.code, status: problem.status), problem.detail.printable,
                hint: problem.hint)
        }
    }
}
