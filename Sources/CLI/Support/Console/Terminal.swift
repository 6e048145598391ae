// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import FoundationEssentials
internal import Glibc
package import Model
internal import Programs

/// Everything a command touches outside itself: terminal, environment, clock, and the way to the daemon.
///
/// Commands take it from `Terminal.current`; a test puts its own in place for the length of one run.
package struct Terminal: Sendable {
    @TaskLocal package static var current = Terminal.process

    package var isOutputTTY: Bool
    package var isErrorTTY: Bool
    package var isInputTTY: Bool
    /// Columns of the terminal.
    package var width: Int
    package var environment: @Sendable (String) -> String?
    package var write: @Sendable ([UInt8]) -> Void
    package var writeError: @Sendable ([UInt8]) -> Void
    /// One line of standard input without its end; nil at the end of input.
    package var readLine: @Sendable () -> String?
    package var readFile: @Sendable (InputSource) throws -> [UInt8]
    package var now: @Sendable () -> Timestamp
    /// Since some fixed moment, never running backwards.
    package var elapsed: @Sendable () -> Duration
    package var sleep: @Sendable (Duration) async throws -> Void
    /// Yields once for each Ctrl-C, which from then on no longer ends the process.
    package var interrupts: @Sendable () -> AsyncStream<Void>
    /// A transport to the daemon behind a socket path.
    package var connect: @Sendable (String) -> any Transport
    /// A transport to the nodes of a context.
    package var remote: @Sendable (Context) -> any Transport
    /// Reads from the terminal without echo. Returns nil if the user cancels. Commands call `promptForSecret`.
    var readHidden: @Sendable (_ isMultiline: Bool) -> String?
    /// Of the window as it is now; nil where there is none.
    package var windowSize: @Sendable () -> (columns: Int, rows: Int)?
    /// Shows text with a pager, a command of the shell, and waits for its end; false when that cannot be run.
    var page: @Sendable (_ command: String, _ text: [UInt8]) -> Bool
    /// The words after the program's name.
    package var arguments: [String]
    /// Set where they were those of `docker compose`: what is named is a service of this project first.
    package var project: ProjectSource?
    /// The next bytes of standard input, waited for; none at its end.
    package var readInput: @Sendable () async -> [UInt8]
    /// Standard output for data that has to arrive whole.
    package var writeData: @Sendable ([UInt8]) throws -> Void
    /// Hands on every key as it is pressed, until what it returns is called.
    package var makeRaw: @Sendable () -> @Sendable () -> Void
    /// Hands on keys as they are pressed and shows none, until what it returns is called; Ctrl-C stays a signal.
    package var makeQuiet: @Sendable () -> @Sendable () -> Void
    /// Names of the signals that people send to what they watch; from then on they do nothing else here.
    package var signals: @Sendable () -> AsyncStream<String>
    package var terminalSize: @Sendable () -> TerminalSize
    /// Whenever it changes.
    package var terminalSizes: @Sendable () -> AsyncStream<TerminalSize>
    /// What a credential helper of Docker has for a registry; nil when it has nothing.
    package var askCredentialHelper: @Sendable (_ name: String, _ server: String) throws(CLIError) -> RegistryLogin? = {
        (name, server) throws(CLIError) in try CredentialProgram.login(name, server: server)
    }
    /// The last lines that the daemon of this machine logged.
    package var daemonLog: @Sendable () throws(CLIError) -> [UInt8]
    /// Replaces this process with `hivemindd`, given these arguments.
    package var execDaemonProgram: @Sendable ([String]) async throws -> Void
    /// All variables of the caller.
    package var variables: @Sendable () -> [String: String]
    /// Home directory of a user of this machine.
    package var homeDirectory: @Sendable (_ user: String) -> String?
    /// Whether clients refuse to write to a cluster that is too old.
    package var checksClusterVersion: Bool = true
    /// Behind the launcher: translates a path that the user has typed, and explains an error.
    package var laptopPath: (@Sendable (String) -> String)?
    package var explained: @Sendable (CLIError) -> CLIError = { $0 }

    package init(
        isOutputTTY: Bool, isErrorTTY: Bool, isInputTTY: Bool, width: Int,
        environment: @escaping @Sendable (String) -> String?, write: @escaping @Sendable ([UInt8]) -> Void,
        writeError: @escaping @Sendable ([UInt8]) -> Void, readLine: @escaping @Sendable () -> String?,
        readFile: @escaping @Sendable (InputSource) throws -> [UInt8], now: @escaping @Sendable () -> Timestamp,
        elapsed: @escaping @Sendable () -> Duration, sleep: @escaping @Sendable (Duration) async throws -> Void,
        interrupts: @escaping @Sendable () -> AsyncStream<Void>, connect: @escaping @Sendable (String) -> any Transport,
        remote: @escaping @Sendable (Context) -> any Transport = { RemoteTransport($0) },
        readHidden: @escaping @Sendable (_ isMultiline: Bool) -> String? = { SecretInput.read(isMultiline: $0) },
        windowSize: @escaping @Sendable () -> (columns: Int, rows: Int)? = { nil },
        page: @escaping @Sendable (_ command: String, _ text: [UInt8]) -> Bool = { _, _ in false },
        arguments: [String] = [], project: ProjectSource? = nil,
        readInput: @escaping @Sendable () async -> [UInt8] = { await StandardInput.next() },
        writeData: @escaping @Sendable ([UInt8]) throws -> Void = { try StandardOutput.write($0) },
        makeRaw: @escaping @Sendable () -> @Sendable () -> Void = { StandardInput.makeRaw() },
        makeQuiet: @escaping @Sendable () -> @Sendable () -> Void = { StandardInput.makeQuiet() },
        signals: @escaping @Sendable () -> AsyncStream<String> = { Terminal.passedOnSignals() },
        terminalSize: @escaping @Sendable () -> TerminalSize = { StandardInput.size() },
        terminalSizes: @escaping @Sendable () -> AsyncStream<TerminalSize> = {
            Terminal.stream(of: SIGWINCH) { StandardInput.size() }
        },
        askCredentialHelper: @escaping @Sendable (_ name: String, _ server: String) throws(CLIError) -> RegistryLogin? =
            {
                (name, server) throws(CLIError) in try CredentialProgram.login(name, server: server)
            },
        daemonLog: @escaping @Sendable () throws(CLIError) -> [UInt8] = { () throws(CLIError) in
            try DaemonJournal.lines()
        }, execDaemonProgram: @escaping @Sendable ([String]) async throws -> Void = { try DaemonProgram.exec($0) },
        variables: @escaping @Sendable () -> [String: String] = { ProcessInfo.processInfo.environment },
        homeDirectory: @escaping @Sendable (_ user: String) -> String? = { user in
            getpwnam(user).flatMap { $0.pointee.pw_dir }.map { String(cString: $0) }
        }
    ) {
        self.isOutputTTY = isOutputTTY
        self.isErrorTTY = isErrorTTY
        self.isInputTTY = isInputTTY
        self.width = width
        self.environment = environment
        self.write = write
        self.writeError = writeError
        self.readLine = readLine
        self.readFile = readFile
        self.now = now
        self.elapsed = elapsed
        self.sleep = sleep
        self.interrupts = interrupts
        self.connect = connect
        self.remote = remote
        self.readHidden = readHidden
        self.windowSize = windowSize
        self.page = page
        self.arguments = arguments
        self.project = project
        self.readInput = readInput
        self.writeData = writeData
        self.makeRaw = makeRaw
        self.makeQuiet = makeQuiet
        self.signals = signals
        self.terminalSize = terminalSize
        self.terminalSizes = terminalSizes
        self.askCredentialHelper = askCredentialHelper
        self.daemonLog = daemonLog
        self.execDaemonProgram = execDaemonProgram
        self.variables = variables
        self.homeDirectory = homeDirectory
    }

    package var usesColor: Bool {
        isOutputTTY && (environment("NO_COLOR") ?? "").isEmpty && environment("TERM") != "dumb"
    }
    package var usesErrorColor: Bool {
        isErrorTTY && (environment("NO_COLOR") ?? "").isEmpty && environment("TERM") != "dumb"
    }

    package func print(_ text: String) { write(Array("\(text)\n".utf8)) }
    /// Everything that is not data.
    package func note(_ text: String) {
        writeError(Array("\(isErrorTTY ? text.foldedMessage(to: width) : text)\n".utf8))
    }

    /// As the caller sees it (`PWD` may name a link), else as the kernel does.
    package var workingDirectory: String {
        if let directory = setting("PWD"), directory.hasPrefix("/") { return directory }
        guard let buffer = getcwd(nil, 0) else { return "/" }
        defer { free(buffer) }
        return String(cString: buffer)
    }

    /// Resolves a path against the working directory.
    package func absolutePath(_ path: String) -> String {
        let path: String = laptopPath?(path) ?? path
        return path.hasPrefix("/") ? path : AbsolutePath.normalized("\(workingDirectory)/\(path)")
    }

    /// The variable `name`, nil when unset or empty.
    package func setting(_ name: String) -> String? {
        guard let value = environment(name), !value.isEmpty else { return nil }
        return value
    }
}

extension Terminal {
    static var process: Terminal {
        let isErrorTTY = isatty(STDERR_FILENO) == 1
        let isOutputTTY = isatty(STDOUT_FILENO) == 1
        var terminal = Terminal(
            isOutputTTY: isOutputTTY,
            isErrorTTY: isErrorTTY,
            isInputTTY: isatty(STDIN_FILENO) == 1,
            width: window()?.columns ?? 80,
            environment: { processVariable($0) },
            write: { bytes in put(bytes, on: STDOUT_FILENO) },
            writeError: { bytes in put(bytes, on: STDERR_FILENO) },
            readLine: { Swift.readLine(strippingNewline: true) },
            readFile: { source in try source.read() },
            now: {
                var time = timespec()
                clock_gettime(CLOCK_REALTIME, &time)
                return Timestamp(milliseconds: Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000)
            },
            elapsed: {
                var time = timespec()
                clock_gettime(CLOCK_MONOTONIC, &time)
                return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
            },
            sleep: { duration in try await Task.sleep(for: duration) },
            interrupts: { merged(endings().map { ($0, ()) }) },
            connect: { path in
                SocketTransport(
                    socket: path, identity: IdentityFile { name in getenv(name).map { String(cString: $0) } })
            }
        )
        terminal.windowSize = window
        terminal.page = { PagerProgram.show($1, with: $0) }
        return terminal
    }

    private static func window() -> (columns: Int, rows: Int)? {
        var size = winsize()
        for descriptor in [STDOUT_FILENO, STDERR_FILENO]
        where ioctl(descriptor, UInt(TIOCGWINSZ), &size) == 0 && size.ws_col > 0 {
            return (Int(size.ws_col), Int(size.ws_row))
        }
        return nil
    }

    /// A reader that went away ends the process by SIGPIPE; any other failed write leaves nobody to tell.
    private static func put(_ bytes: [UInt8], on descriptor: Int32) { _ = writeAll(bytes, to: descriptor) }

    private static func passedOnSignals() -> AsyncStream<String> {
        var signals = [
            (SIGINT, "SIGINT"), (SIGTERM, "SIGTERM"), (SIGQUIT, "SIGQUIT"), (SIGUSR1, "SIGUSR1"), (SIGUSR2, "SIGUSR2"),
        ]
        if endings().contains(SIGHUP) { signals.append((SIGHUP, "SIGHUP")) }
        return merged(signals)
    }

    /// Ctrl-C, `kill`, and the terminal or connection that closes, unless `nohup` said that it may.
    private static func endings() -> [Int32] {
        [SIGINT, SIGTERM] + (ThisProcess.ignores(SIGHUP) ? [] : [SIGHUP])
    }

    private static func merged<Value: Sendable>(_ signals: [(Int32, Value)]) -> AsyncStream<Value> {
        AsyncStream(bufferingPolicy: .bufferingNewest(16)) { continuation in
            let readers = signals.map { number, value in
                let one = stream(of: number) { value }
                return Task { for await value in one { continuation.yield(value) } }
            }
            continuation.onTermination = { _ in for reader in readers { reader.cancel() } }
        }
    }

    /// A value for each signal of that number, which meanwhile does nothing else.
    package static func stream<Value: Sendable>(
        of number: Int32, _ value: @escaping @Sendable () -> Value
    ) -> AsyncStream<Value> {
        AsyncStream(bufferingPolicy: .bufferingNewest(1)) { continuation in
            let remove = SignalListeners.add(number) { continuation.yield(value()) }
            continuation.onTermination = { _ in remove() }
        }
    }
}

/// Where bytes are read from.
package enum InputSource: Sendable, Hashable {
    case standardInput
    case file(String)

    package var name: String {
        switch self {
        case .standardInput: "standard input"
        case .file(let path): path
        }
    }

    static let bytesMax = 4 << 20
    /// Code of the error when there is more.
    static let tooLong = Problem.Code.payloadTooLarge.rawValue

    /// All of it, at most `bytesMax`.
    package func read() throws(CLIError) -> [UInt8] {
        var descriptor = STDIN_FILENO
        if case .file(let path) = self {
            descriptor = open(path, O_RDONLY | O_CLOEXEC)
            guard descriptor >= 0 else { throw failure(errno) }
        }
        defer { if descriptor != STDIN_FILENO { close(descriptor) } }
        var all: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 64 << 10)
        while true {
            let count = Glibc.read(descriptor, &buffer, buffer.count)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw failure(errno) }
            guard count > 0 else { return all }
            all += buffer[..<count]
            guard all.count <= Self.bytesMax else {
                throw CLIError(
                    .general, "\(name) is larger than 4 MiB", hint: "pass a smaller file", code: Self.tooLong)
            }
        }
    }

    private func failure(_ number: Int32) -> CLIError {
        CLIError(
            .general, "cannot read \(name): \(errorText(number))",
            hint: "check the path and its permissions"
        )
    }
}

extension Terminal {
    /// Runs `operation` until it ends or Ctrl-C comes: then it is cancelled and the answer is nil.
    /// - Parameter announce: runs first, when Ctrl-C is already handled. A script may send the signal as soon as it sees output.
    package func untilInterrupted<Value: Sendable>(
        after announce: () throws -> Void, _ operation: @escaping @Sendable () async throws -> Value
    ) async throws -> Value? {
        let signals = interrupts()
        try announce()
        return try await untilInterrupted(by: signals, operation)
    }

    package func untilInterrupted<Value: Sendable>(
        _ operation: @escaping @Sendable () async throws -> Value
    ) async throws -> Value? {
        try await untilInterrupted(after: {}, operation)
    }

    package var canAsk: Bool { isInputTTY && isErrorTTY }

    /// Asks before something is lost. `yes` answers; without a terminal to ask on it is required.
    /// - Parameter instead: what says yes beforehand.
    package func confirm(_ question: String, yes: Bool, instead: String = "add --yes") throws(CLIError) {
        if yes || DryRun.current != nil { return }
        guard canAsk else {
            throw .usage("confirmation is required to \(question), but there is no terminal", hint: instead)
        }
        writeError(Array("\(question)? [y/N] ".utf8))
        let answer = (readLine() ?? "").lowercased()
        guard answer == "y" || answer == "yes" else {
            throw CLIError(.general, "nothing was changed", hint: "answer y, or \(instead)")
        }
    }
}

/// A program that starts this one in another directory often leaves its own `PWD`. That one counts as unset.
private func processVariable(_ name: String) -> String? {
    guard let value = getenv(name).map({ String(cString: $0) }) else { return nil }
    guard name == "PWD" else { return value }
    var (named, actual) = (stat(), stat())
    guard stat(value, &named) == 0, stat(".", &actual) == 0 else { return nil }
    return named.st_dev == actual.st_dev && named.st_ino == actual.st_ino ? value : nil
}
