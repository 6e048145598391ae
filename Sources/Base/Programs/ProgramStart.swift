// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc

/// How a program of the host is started: without a shell, and with nothing of this process but what is named here. Whatever else is
/// open is closed for it, and no signal is blocked or ignored. `command(_:files:)` starts one as a shell would.
///
/// It has the network namespace, the directory and the control group of the thread that starts it.
public struct ProgramStart: Sendable {
    /// What is behind a number that the program finds open.
    public enum File: Sendable {
        /// A file that is open here, and stays so.
        case open(Int32)
        /// One that is opened for it: with the flags of `open(2)`, and the rights of a new one.
        case path(String, flags: Int32, mode: UInt32 = 0)
        /// What it has under another number, at the same place of the file. That one is no `same` itself.
        case same(as: Int32)
        /// This process's descriptor of the same number, such as the terminal. If that is closed, it stays closed.
        case inherited

        /// Nothing comes from it, and what goes there is lost.
        public static var nothing: File { .path("/dev/null", flags: O_RDWR) }
    }

    /// Whom signals reach with it.
    public enum Company: Sendable {
        /// Those that it starts itself: `kill(-pid, …)`.
        case group
        /// They as well, and no terminal's signals reach it: for one that outlives this process.
        case session
        /// All that this process is with.
        case ours
    }

    /// Absolute, or a name to look up in this process's `PATH`.
    public var path: String
    public var arguments: [String]
    /// All of its variables; nil passes on the environment of this process.
    public var environment: [String: String]?
    /// By number; 0, 1 and 2 are `nothing` where they are left out.
    public var files: [Int32: File]
    public var company: Company
    /// Nil for the directory of this process.
    public var directory: String?
    /// For work that can be repeated. If the node runs out of memory, the kernel kills it before any app.
    public var isExpendable: Bool = false
    /// Passes on ignored signals and descriptors without close-on-exec, so that `nohup` and `<(…)` work for the program too.
    private var inheritsFromCaller = false

    public init(
        _ path: String, _ arguments: [String], environment: [String: String]? = [:], files: [Int32: File] = [:],
        company: Company = .group
    ) {
        self.path = path
        self.arguments = arguments
        self.environment = environment
        self.files = files
        self.company = company
    }

    /// A command that runs on behalf of the user. It shares this process's environment, terminal and process group.
    /// - Parameter files: replacements for standard input, output or error.
    public static func command(_ words: [String], files: [Int32: File] = [:]) -> ProgramStart {
        let files = files.merging([0: .inherited, 1: .inherited, 2: .inherited]) { given, _ in given }
        var start = ProgramStart(words[0], Array(words.dropFirst()), environment: nil, files: files, company: .ours)
        start.inheritsFromCaller = true
        return start
    }

    /// - Returns: its process id. Somebody has to wait for its end.
    public func begin() throws(ProgramFault) -> Int32 {
        let files = files.merging([0: .nothing, 1: .nothing, 2: .nothing]) { given, _ in given }
        let last = files.keys.max() ?? 2
        // Out of the way of the numbers that they get there.
        var copies: [Int32: Int32] = [:]
        defer { for copy in copies.values { close(copy) } }
        for (number, file) in files {
            guard case .open(let own) = file else { continue }
            let copy = fcntl(own, F_DUPFD_CLOEXEC, last + 1)
            guard copy >= 0 else { throw ProgramFault(number: errno) }
            copies[number] = copy
        }

        var actions = posix_spawn_file_actions_t()
        var attributes = posix_spawnattr_t()
        posix_spawn_file_actions_init(&actions)
        posix_spawnattr_init(&attributes)
        defer {
            posix_spawn_file_actions_destroy(&actions)
            posix_spawnattr_destroy(&attributes)
        }
        if let directory { _ = hm_spawn_in(&actions, directory) }
        for number in 0...last {
            if case .inherited? = files[number] { continue }
            if let copy = copies[number] {
                posix_spawn_file_actions_adddup2(&actions, copy, number)
            } else {
                posix_spawn_file_actions_addclose(&actions, number)
            }
        }
        if !inheritsFromCaller { _ = hm_spawn_close_from(&actions, last + 1) }
        for number in 0...last {
            guard case .path(let path, let flags, let mode)? = files[number] else { continue }
            posix_spawn_file_actions_addopen(&actions, number, path, flags, mode)
        }
        for number in 0...last {
            if case .same(let other)? = files[number] { posix_spawn_file_actions_adddup2(&actions, other, number) }
        }

        var (none, all) = (sigset_t(), sigset_t())
        sigemptyset(&none)
        sigfillset(&all)
        posix_spawnattr_setsigmask(&attributes, &none)
        posix_spawnattr_setsigdefault(&attributes, &all)
        var flags = Int32(POSIX_SPAWN_SETSIGMASK)
        if !inheritsFromCaller { flags |= Int32(POSIX_SPAWN_SETSIGDEF) }
        switch company {
        case .group: flags |= Int32(POSIX_SPAWN_SETPGROUP)
        // POSIX_SPAWN_SETSID, which glibc's headers show to GNU sources only.
        case .session: flags |= 0x80
        case .ours: break
        }
        posix_spawnattr_setflags(&attributes, Int16(flags))

        let argv: [UnsafeMutablePointer<CChar>?] = ([path] + arguments).map { strdup($0) } + [nil]
        let envp: [UnsafeMutablePointer<CChar>?] = (environment ?? [:]).map { strdup("\($0.key)=\($0.value)") } + [nil]
        defer { for word in argv + envp { free(word) } }
        var pid = pid_t()
        let status = envp.withUnsafeBufferPointer { given in
            posix_spawnp(
                &pid, path, &actions, &attributes, argv, environment == nil ? UnsafePointer(environ) : given.baseAddress
            )
        }
        guard status == 0 else { throw ProgramFault(number: status) }
        if isExpendable { writeText("1000", to: "/proc/\(pid)/oom_score_adj") }
        return pid
    }
}

/// Why a program could not be started.
public struct ProgramFault: Error, Hashable, CustomStringConvertible {
    /// As `errno` has it.
    public var number: Int32

    public init(number: Int32) { self.number = number }

    public var description: String { strerror(number).map { String(cString: $0) } ?? "error \(number)" }
}
