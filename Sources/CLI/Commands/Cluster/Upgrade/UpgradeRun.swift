// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Console
internal import FeatureAPI
internal import Model

/// Performs the steps of an upgrade through the API.
struct UpgradeRun: UpgradeSteps {
    let client: Client
    let output: Output
    let lock: UpgradeLock
    let files: [PackageFile]

    func perform(isDryRun: Bool) async throws -> UpgradeResult {
        do { return try await UpgradeSequence(steps: self, lock: lock, isDryRun: isDryRun).perform() } catch let problem
            as Problem
        {
            throw CLIError(
                Client.exitStatus(code: problem.code, status: problem.status), problem.detail.printable,
                hint: problem.hint)
        } catch let failure as UpgradeSequence.Failure {
            let exit: CLIExitStatus =
                switch failure.kind {
                case .conflict: .conflict
                case .rolledBack: .rolledBack
                case .timeout: .timeout
                case .general: .general
                }
            throw CLIError(exit, failure.message.printable, hint: failure.hint)
        }
    }

    func status() async throws -> UpgradeView {
        try await client.call(UpgradeAPI.status, timeout: .seconds(10)).value
    }

    func begin() async throws { _ = try await client.send(UpgradeAPI.begin, body: lock) }
    func renew() async { _ = try? await client.send(UpgradeAPI.renew, body: lock, timeout: .seconds(10)) }

    func end(isInterrupted: Bool) async {
        _ = try? await client.send(UpgradeAPI.end, body: lock, timeout: .seconds(10))
    }

    func storePackages() async throws -> [UpgradePackage] {
        var packages: [UpgradePackage] = []
        for file in files {
            output.note("uploading `\(file.name)`")
            do {
                let reply: APIReply = try await client.send(
                    UpgradeAPI.upload, query: [("lock", lock.id), ("sha256", file.sha256)], body: .file(file.path),
                    timeout: .seconds(1800))
                let answer: Answer<UpgradePackage> = try client.decode(reply)
                packages.append(answer.value)
            } catch var error as CLIError {
                error.message = "`\(file.name)`: \(error.message)"
                throw error
            }
        }
        return packages
    }

    func prepare(_ node: String, sha256: String) async throws -> UpgradePackage {
        let request = NodeUpgradeRequest(lock: lock.id, sha256: sha256)
        return try await client.call(UpgradeAPI.prepare, node, body: request, timeout: .seconds(1800)).value
    }

    func saveSnapshot() async throws -> String {
        try await client.call(SnapshotAPI.create, timeout: .seconds(1800)).value.path
    }

    func start(_ node: String, sha256: String) async throws {
        _ = try await client.send(UpgradeAPI.start, node, body: NodeUpgradeRequest(lock: lock.id, sha256: sha256))
    }

    func transientReason(of error: any Error) -> String? {
        guard let error = error as? CLIError, [.connection, .timeout, .general].contains(error.exit) else { return nil }
        return error.message
    }

    func note(_ text: String) { output.note(text.printable) }
    /// The CLI does not restart with a node.
    func save(_ checkpoint: UpgradeSequence.Checkpoint) {}
}
