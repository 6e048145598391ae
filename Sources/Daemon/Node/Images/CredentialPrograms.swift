// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import DaemonSupport
internal import FoundationEssentials
package import Model
internal import Programs
internal import Synchronization

/// Logins from the Docker credential programs that the node's administrator has configured. They stay in memory.
package final class CredentialPrograms: Sendable {
    private struct Answer {
        var result: Result<RegistryLogin?, LoginFault>
        var at: ContinuousClock.Instant
    }

    private static let runner: Runner = Runner(of: "credential helpers", slots: 4, perShare: 1, patience: .seconds(30))
    private static let limits: RunLimits = RunLimits(
        time: .seconds(20), memoryBytes: 512 << 20, diskBytes: 16 << 20, outputBytes: 128 << 10, processes: 64)
    /// Limits how often denied pulls cause a run.
    private static let pause: Duration = .seconds(1)
    /// After a run that gave no login.
    private static let retryTime: Duration = .seconds(5)

    private let settings: RegistrySettings
    private let directory: String
    /// By program and host, so the settings limit its size.
    private let answers: Mutex<[String: Answer]> = Mutex([:])
    private let turns: FairSlots = FairSlots(of: "credential helpers", slots: 4, perShare: 1)

    package init(_ settings: RegistrySettings, dataDirectory: String) {
        self.settings = settings
        directory = "\(dataDirectory)/credential-helpers"
    }

    /// - Parameter registry: a host, or a `ScopedName` of one.
    /// - Returns: nil if no program serves that registry and owner, or if it has no login.
    func login(for registry: String, refused: RegistryLogin?) async throws -> RegistryLogin? {
        guard let program = settings.credentialHelper(for: registry) else { return nil }
        let host = ScopedName(registry).name
        let key = "\(program) \(host)"
        // The layers of a pull ask at the same time, and share one run.
        let turn = try await turns.take(for: key, within: nil)
        defer { turn.release() }
        if let known = answers.withLock({ $0[key] }) {
            let login = try? known.result.get()
            let age = ContinuousClock.now - known.at
            if login != nil, login != refused, age < RegistryLogins.life { return login }
            // A program that hangs must not delay every request of a pull.
            if login == nil, age < Self.retryTime { return try known.result.get() }
            try await Task.sleep(for: max(.zero, Self.pause - age))
        }
        let result: Result<RegistryLogin?, LoginFault>
        do { result = .success(try await run(program, host: host)) } catch let fault as LoginFault {
            result = .failure(fault)
        }
        answers.withLock { $0[key] = Answer(result: result, at: .now) }
        return try result.get()
    }

    private func run(_ program: String, host: String) async throws -> RegistryLogin? {
        func fault(_ text: String) -> LoginFault {
            LoginFault(
                "the node's credential helper `\(program)` \(text)",
                hint: "as root on that node, run: echo \(host) | \(program) get")
        }
        try ensureDirectory(directory, mode: 0o700)
        var job = RunnerJob([program, "get"], in: directory, limits: Self.limits)
        job.isTrusted = true
        // Such a program reads its own settings, such as AWS_PROFILE and ~/.aws.
        job.environment.merge(ProcessInfo.processInfo.environment.filter { $0.key != "PATH" }) { $1 }
        job.environment["HOME"] = ProcessInfo.processInfo.environment["HOME"] ?? "/root"
        job.input = Array("\(host == RegistryName.hub ? "https://index.docker.io/v1/" : host)\n".utf8)
        let outcome: RunOutcome
        do { outcome = try await Self.runner.run(job, for: program) } catch let error as RunLimitError {
            throw fault(error.message(about: "failed: it"))
        }
        if outcome.status == 127 { throw fault("is not installed") }
        // Foreign text: Docker's protocol has only this message for a registry without a login.
        if outcome.status != 0, outcome.text.containsBytes("credentials not found") { return nil }
        // Its output may contain secrets, and namespaces can read this error.
        guard outcome.status == 0 else { throw fault("exited with code \(outcome.status)") }
        guard let login = RegistryLogin(helperOutput: outcome.output) else { throw fault("printed no login") }
        return login
    }
}

extension RegistryLogin {
    fileprivate init?(helperOutput: [UInt8]) {
        guard let answer = try? JSON.decodeExact([String: String].self, from: Data(helperOutput)),
            let user = answer["Username"], let secret = answer["Secret"], !user.isEmpty, !secret.isEmpty
        else { return nil }
        self.init(username: user, secret: Secret(secret))
    }
}
