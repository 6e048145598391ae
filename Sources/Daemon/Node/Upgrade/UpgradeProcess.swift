// SPDX-License-Identifier: Apache-2.0
package import DaemonSupport
internal import FoundationEssentials
internal import Glibc
internal import HTTPAPI
package import Logging
internal import Model
internal import Programs
internal import Synchronization

/// The part that this process has in an upgrade. The previous program passes it on in environment variables, so later
/// versions must keep their names and meanings.
package enum UpgradeProcess {
    /// JSON: the descriptors of the API's listening sockets, by address.
    static let socketsVariable: String = "HIVEMIND_UPGRADE_SOCKETS"
    /// Set for a `TrialDaemon`.
    static let trialVariable: String = "HIVEMIND_UPGRADE_TRIAL"
    /// A data directory. The daemon only checks that its configuration is valid and names this directory.
    static let checkVariable: String = "HIVEMIND_UPGRADE_CHECK"
    /// The checksum of the package that was just installed.
    static let packageVariable: String = "HIVEMIND_UPGRADE_PACKAGE"
    private static let supervisorVariable: String = "HIVEMIND_UPGRADE_SUPERVISOR"
    /// The running program, even after its file was replaced.
    static let ownProgram: String = "/proc/self/exe"

    private static let trial = Atomic<Bool>(false)
    private static let resumed = Atomic<Bool>(false)
    private static let leaving = Atomic<Bool>(false)
    /// Processes that the previous program started, such as containerd. They are still children of this process.
    private static let inheritedChildren = Mutex<[Int32]>([])

    /// Whether the old program can still take the node back.
    package static var isOnTrial: Bool { trial.load(ordering: .relaxed) }
    /// Whether this daemon runs the node after an upgrade or a rollback.
    static var hasResumed: Bool { resumed.load(ordering: .relaxed) }
    /// Whether the node's services stop for an upgrade.
    package static var isLeaving: Bool { leaving.load(ordering: .relaxed) }

    /// Whether the running program has started this one to test it. Valid only before `begin`.
    package static var isTest: Bool { getenv(checkVariable) != nil || getenv(trialVariable) != nil }

    static var arguments: [String] { Array(CommandLine.arguments.dropFirst()) }
    static var childEnvironment: [String: String] {
        ProcessInfo.processInfo.environment.filter { $0.key != "NOTIFY_SOCKET" }
    }

    /// Call it before the daemon opens its data directory. It returns only if this process is to be a daemon.
    package static func begin(dataDirectory: String, log: Logger) async throws(DaemonError) {
        if let expected = take(checkVariable) {
            if expected == dataDirectory { _exit(0) }
            throw DaemonError("the data directory would change from `\(expected)` to `\(dataDirectory)`")
        }
        let text: String? = take(socketsVariable)
        let sockets: [String: Int32] =
            text.flatMap { try? JSON.decodeExact([String: Int32].self, from: Data($0.utf8)) } ?? [:]
        ListeningSockets.inherit(sockets)
        if take(trialVariable) != nil {
            trial.store(true, ordering: .relaxed)
            ListeningSockets.keep()
            ListeningSockets.hold(milliseconds: nil)
            return TrialLink.start()
        }
        guard text != nil else { return }
        // The kernel names a process after the path that started it, which may be `exe`.
        writeText("hivemindd", to: "/proc/self/comm")
        let files = UpgradeFiles(dataDirectory: dataDirectory)
        if take(supervisorVariable) != nil {
            let supervisor = UpgradeSupervisor(files: files, sockets: sockets, log: log)
            await Thread.value { () -> Void in supervisor.run() }
        }
        resumed.store(true, ordering: .relaxed)
        ListeningSockets.hold(milliseconds: 10_000)
        if let sha256 = take(packageVariable) {
            do {
                try files.write(
                    UpgradeFiles.Installed(sha256: sha256, stamp: Installation.runningStamp), files.installed)
            } catch { log.warning("cannot record the installed package", metadata: ["error": "\(error)"]) }
        }
        let list: [UInt8] =
            (try? UpgradeFiles.bytes(of: "/proc/self/task/\(getpid())/children", at: 0, count: 4096)) ?? []
        let children: [Int32] = String(utf8: list).split(separator: " ").compactMap { Int32($0) }
        inheritedChildren.withLock { $0 = children }
    }

    /// Call it when the node and its effects have stopped and `isLeaving` is true.
    package static func leave(log: Logger) -> Never {
        if isOnTrial { _exit(0) }
        let fault: ProgramFault = exec(ownProgram, sockets: ListeningSockets.kept, adding: [supervisorVariable: "1"])
        log.critical("cannot restart for the upgrade", metadata: ["error": "\(fault)"])
        _exit(1)
    }

    static func markLeaving() { leaving.store(true, ordering: .relaxed) }

    static func reapInheritedChildren() {
        inheritedChildren.withLock { $0.removeAll { waitpid($0, nil, WNOHANG) != 0 } }
    }

    static var hasInheritedChildren: Bool { inheritedChildren.withLock { !$0.isEmpty } }

    static func text(of sockets: [String: Int32]) -> String {
        String(utf8: (try? JSON.encodeExact(sockets)) ?? Data())
    }

    /// Replaces this process with `program`, which gets the same arguments, the standard streams and `sockets`.
    static func exec(_ program: String, sockets: [String: Int32], adding: [String: String] = [:]) -> ProgramFault {
        for name in directoryEntries("/proc/self/fd") {
            guard let file = Int32(name), file > 2 else { continue }
            _ = fcntl(file, F_SETFD, sockets.values.contains(file) ? 0 : FD_CLOEXEC)
        }
        var variables: [String: String] = ProcessInfo.processInfo.environment.merging(adding) { $1 }
        variables[socketsVariable] = text(of: sockets)
        let words: [UnsafeMutablePointer<CChar>?] = CommandLine.arguments.map { strdup($0) } + [nil]
        let environment: [UnsafeMutablePointer<CChar>?] = variables.map { strdup("\($0.key)=\($0.value)") } + [nil]
        // Worker threads block nearly all signals, and the program would inherit the mask.
        var none = sigset_t()
        sigemptyset(&none)
        pthread_sigmask(SIG_SETMASK, &none, nil)
        execve(program, words, environment)
        return ProgramFault(number: errno)
    }

    private static func take(_ name: String) -> String? {
        guard let value = getenv(name).map({ String(cString: $0) }) else { return nil }
        unsetenv(name)
        return value
    }
}

/// The new daemon's end of the socket of a `TrialDaemon`.
enum TrialLink {
    private static let stopRequested = Atomic<Bool>(false)

    static var isStopRequested: Bool { stopRequested.load(ordering: .relaxed) }

    static func start() {
        _ = fcntl(TrialDaemon.descriptor, F_SETFD, FD_CLOEXEC)
        Thread.spawn {
            var byte: UInt8 = 0
            while true {
                let count: Int = recv(TrialDaemon.descriptor, &byte, 1, 0)
                // The parent was killed. A daemon that stayed would keep the next one out of the data directory.
                guard count > 0 || (count < 0 && errno == EINTR) else { _exit(1) }
                if count > 0 { stopRequested.store(true, ordering: .relaxed) }
            }
        }
    }

    static func report(fault: String?) {
        let text: String = fault ?? TrialDaemon.healthy
        send(TrialDaemon.descriptor, text, text.utf8.count, Int32(MSG_NOSIGNAL | MSG_DONTWAIT))
    }
}
