// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs

/// Runs a package's programs beside the daemon. Most broken packages fail here, before any node restarts.
struct PackageTest: Sendable {
    let package: StagedPackage
    let dataDirectory: String
    let timeoutMilliseconds: Int64

    /// Blocks.
    /// - Returns: the package with the version that its daemon reports, or with the reason why it does not work.
    /// - Throws: if the node cannot take the package for another reason.
    func run(level: FeatureLevel) throws -> UpgradePackage {
        try Installation.current.check(package)
        do { try checkConfiguration(with: UpgradeProcess.ownProgram) } catch {
            throw Problem(
                .conflict, "the running daemon could not restart with its configuration: \(error.detail)",
                hint: "correct the daemon's configuration file")
        }
        var view: UpgradePackage = package.view
        do throws(Problem) { view.version = try version() } catch { view.failure = error.detail }
        guard view.failure == nil, let version = view.version else { return view }
        try UpgradePlan.check(version: version, against: level)
        view.failure = try startEmptyNode()
        guard view.failure == nil else { return view }
        do throws(Problem) { try checkConfiguration(with: package.daemon) } catch { view.failure = error.detail }
        return view
    }

    private var seconds: Int64 { timeoutMilliseconds / 1000 }

    private func version() throws(Problem) -> String {
        let text: String = try HostTool.run(package.daemon, ["--version"], seconds: seconds)
        let words: [Substring] = text.split(whereSeparator: \.isWhitespace)
        guard words.count > 1, let version = StagedPackage.version(words[1]) else {
            throw Problem(.conflict, "`hivemindd --version` printed no version\(HostTool.lastLines(of: text))")
        }
        return version
    }

    private func checkConfiguration(with program: String) throws(Problem) {
        var environment: [String: String] = UpgradeProcess.childEnvironment
        environment[UpgradeProcess.checkVariable] = dataDirectory
        try HostTool.run(program, UpgradeProcess.arguments, environment: environment, seconds: seconds)
    }

    /// Starts a standalone node with the simulated runtime in a scratch folder, through `hivemind` as systemd does.
    /// - Returns: why it did not become healthy.
    private func startEmptyNode() throws -> String? {
        let scratch: String = package.file + ".test"
        try UpgradeFiles.remove(scratch)
        try ensureDirectory(scratch, mode: 0o700)
        let folder: Int32 = open(scratch, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard folder >= 0 else { throw APIServerError.system("open", scratch, errno) }
        defer { close(folder) }
        // The path of a socket has at most 107 bytes, so it goes through the folder's descriptor.
        let arguments: [String] = [
            "daemon", "--runtime", "simulated", "--data-dir", scratch + "/data", "--socket", "/proc/self/fd/4/api.sock",
            "--config", scratch + "/daemon.yaml", "--log-level", "warning",
        ]
        try Data("{}\n".utf8).write(to: URL(filePath: scratch + "/daemon.yaml"))
        let output: ProgramStart.File = .path(scratch + "/log", flags: O_WRONLY | O_CREAT, mode: 0o600)
        let start = ProgramStart(
            package.prefix + "/bin/hivemind", arguments, environment: HostTool.environment,
            files: [1: output, 2: .same(as: 1), 4: .open(folder)])
        do throws(Problem) {
            let daemon = try TrialDaemon(start)
            defer { daemon.kill() }
            try daemon.observe(timeoutMilliseconds: timeoutMilliseconds, stableMilliseconds: 0)
            return nil
        } catch {
            let log: [UInt8] = (try? UpgradeFiles.bytes(of: scratch + "/log", at: 0, count: 64 << 10)) ?? []
            return error.detail + HostTool.lastLines(of: String(utf8: log))
        }
    }
}
