// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Glibc
internal import HTTPClient
internal import Model

/// A program for the runner, and what it may see.
package struct RunnerJob: Sendable {
    private static let systemPaths: [String] = [
        "/usr", "/bin", "/sbin", "/lib", "/lib64", "/nix/store", "/etc", "/etc/resolv.conf", "/etc/hosts", "/dev/null",
        "/dev/urandom",
    ]
    /// Neither useradd nor systemd gives out IDs in the range that starts here.
    private static let firstUser: UInt64 = 0x7100_0000

    package var limits: RunLimits
    package var environment: [String: String] = [:]
    package var input: [UInt8] = []
    /// Absolute paths that the program sees besides the system's programs and /etc. Their permissions apply.
    package var visiblePaths: [String] = []
    /// Runs it as the daemon's user, with the node's whole file system. Only for input from an administrator.
    package var isTrusted: Bool = false
    /// Sends standard output to the log, of which the runner keeps only the end.
    package var logsOutput: Bool = false
    /// Receives the log as it is written, on the runner's thread.
    package var onLog: (@Sendable ([UInt8]) -> Void)?
    private let directory: String
    private let command: [String]

    /// The program gets only the daemon's environment variables for proxies and certificates.
    /// - Parameter directory: the only place where it can write. The program owns it afterwards, so follow no link in it.
    package init(_ words: [String], in directory: String, limits: RunLimits) {
        self.limits = limits
        self.directory = directory
        command = ["--exec"] + words
        let own: [String: String] = ProcessInfo.processInfo.environment
        let kept: [String] = ["SSL_CERT_FILE", "SSL_CERT_DIR"]
        environment = own.filter { kept.contains($0.key) }.merging(HTTPProxies.environment().variables) { $1 }
        let path: String =
            (own["PATH"].map { "\($0):" } ?? "") + "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
        environment.merge(["PATH": path, "HOME": directory, "TMPDIR": directory, "LC_ALL": "C"]) { $1 }
        // A program outside /usr has its libraries and helper programs beside its folder.
        let installed: [String] = path.split(separator: ":").filter { !$0.hasPrefix("/usr/") }.flatMap { folder in
            [String(folder)]
                + (folder.hasSuffix("/bin") ? ["lib", "libexec"].map { "\(folder.dropLast(3))\($0)" } : [])
        }
        visiblePaths =
            Self.systemPaths + installed.filter { !Self.systemPaths.contains($0) }
            + (own["SSL_CERT_DIR"] ?? "").split(separator: ":").map { String($0) } + words.prefix(1)
    }

    /// A `ChildFunction`. It sees only its directory and `files`, and starts as root if there are any files.
    init(function name: String, opening files: [String], in directory: String = "", limits: RunLimits) {
        self.limits = limits
        self.directory = directory
        command = [files.isEmpty ? "--call" : "--call-as-root", name]
        visiblePaths = files + ["/dev/urandom"]
        // A backtrace takes seconds, and the daemon would discard it.
        environment = ["SWIFT_BACKTRACE": "enable=no"]
    }

    /// The arguments that Launcher.c describes. Each share has its own user, and so its own count of processes.
    /// - Parameter running: the number of the share's jobs, including this one.
    func launcherArguments(for share: String, running: Int) -> [String] {
        let user: UInt64 = isTrusted ? 0 : Self.firstUser + StableHash.of(share.utf8) % (1 << 24)
        let numbers: [Int] = [
            Int(getpid()), Int(user), limits.memoryBytes, limits.diskBytes, limits.processes, running,
        ]
        let paths: [String] = visiblePaths.filter { $0.hasPrefix("/") }
        return ["--launch"] + numbers.map { String($0) } + [directory] + paths + command
    }
}

/// The result of a program that has stayed within its limits.
package struct RunOutcome: Sendable {
    /// The exit code, or 128 plus the signal. 127 means that the program could not be started.
    package var status: Int32 = 0
    package var output: [UInt8] = []
    /// The last 32 KiB of standard error.
    package var log: [UInt8] = []

    package var text: String { String(utf8: output) }
}
