// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FeatureAPI
internal import Glibc
internal import Logging
internal import Model
internal import Programs
internal import Synchronization

private let isTerminated = Atomic<Bool>(false)

/// The old program between two daemons, in the daemon's own process. It runs the new daemon as its child on the node's
/// data, and installs the package only once that daemon is healthy. Then it becomes the new daemon, or else the old
/// one again. The process ID never changes, so systemd and other parents notice nothing.
struct UpgradeSupervisor: Sendable {
    let files: UpgradeFiles
    /// The listening sockets of the API.
    let sockets: [String: Int32]
    let log: Logger

    /// Blocks.
    func run() -> Never {
        for number in [SIGTERM, SIGINT] { signal(number) { _ in isTerminated.store(true, ordering: .relaxed) } }
        guard var attempt = files.read(UpgradeFiles.Attempt.self, files.attempt) else { startOldDaemon() }
        let installation = Installation.current
        do {
            try test(attempt) {
                try installation.install(attempt.package)
                unlink(files.attempt)
            }
            log.notice("installed the package; starting the new daemon")
            exitIfTerminated()
            let fault: ProgramFault = UpgradeProcess.exec(
                installation.daemon, sockets: sockets,
                adding: [UpgradeProcess.packageVariable: attempt.package.view.sha256])
            throw Problem(.conflict, "cannot run `\(installation.daemon)`: \(fault)")
        } catch {
            let reason: String = (error as? Problem)?.detail ?? (error as? APIServerError)?.message ?? "\(error)"
            log.error("the upgrade failed; rolling back to the previous daemon", metadata: ["error": "\(reason)"])
            installation.restore()
            attempt.failure = reason
            // Without a reason in the file, the daemon reports that the upgrade was interrupted.
            try? files.write(attempt, files.attempt)
            startOldDaemon()
        }
    }

    /// - Parameter install: runs while the new daemon, which has proven healthy, still serves.
    private func test(_ attempt: UpgradeFiles.Attempt, install: () throws -> Void) throws {
        log.notice("trying the new daemon", metadata: ["version": "\(attempt.package.view.version ?? "")"])
        var start = ProgramStart(
            attempt.package.daemon, UpgradeProcess.arguments, environment: UpgradeProcess.childEnvironment,
            files: [1: .inherited, 2: .inherited])
        var numbers: [String: Int32] = [:]
        for (name, socket) in sockets {
            let number: Int32 = TrialDaemon.descriptor + 1 + Int32(numbers.count)
            (numbers[name], start.files[number]) = (number, .open(socket))
        }
        start.environment?[UpgradeProcess.socketsVariable] = UpgradeProcess.text(of: numbers)
        let daemon = try TrialDaemon(start)
        defer { daemon.stop() }
        try daemon.observe(
            timeoutMilliseconds: attempt.timeoutMilliseconds, stableMilliseconds: attempt.stableMilliseconds,
            isCancelled: { isTerminated.load(ordering: .relaxed) })
        try install()
    }

    private func exitIfTerminated() {
        for number in [SIGTERM, SIGINT] { signal(number, SIG_DFL) }
        if isTerminated.load(ordering: .relaxed) { _exit(0) }
    }

    private func startOldDaemon() -> Never {
        exitIfTerminated()
        let fault: ProgramFault = UpgradeProcess.exec(UpgradeProcess.ownProgram, sockets: sockets)
        log.critical("cannot start the previous daemon", metadata: ["error": "\(fault)"])
        _exit(1)
    }
}
