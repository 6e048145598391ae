// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import CommandSupport
internal import Console
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs
internal import Projects
internal import Synchronization

/// `hivemind launcher SOCKET TOKEN DESTINATION`: runs the command line that the launcher sends, as if on the laptop.
enum LauncherSession {
    private struct Greeting: Decodable, Sendable {
        var id: String
        var arguments: [String]
        var directory: String
        var isWindows: Bool
        var variables: [String: String]
        /// The text of `contexts.json`, with only the context that is used.
        var contexts: String
    }

    /// These change the machine that they run on, or need its programs.
    private static let localVerbs: [[String]] = [
        ["daemon"], ["dev"], ["uninstall"], ["plugin"], ["login"], ["import", "docker"], ["helm", "install"],
        ["helm", "upgrade"],
        ["helm", "template"], ["cluster", "recover"], ["admin", "restore"],
    ]
    /// The programs that this one starts need the node's values.
    private static let ownVariables: Set<String> = ["PATH", "HOME", "TMPDIR", "TERM", "PAGER", "DISPLAY"]

    /// - Parameter words: after the verb. A fourth one makes this process a relay for the laptop's `ssh`.
    static func run(_ words: [String]) async throws -> Int32 {
        let destination: SSHDestination = try SSHDestination(words[2])
        guard words.count == 3 else {
            return try Laptop(socket: words[0], token: words[1], destination: destination).relaySSH(mode: words[3])
        }
        // With `O_PATH`, the socket stays reachable without its file, so nothing is left behind.
        let handle: Int32 = open(words[0], 0o10000000 | O_CLOEXEC)
        unlink(words[0])
        let laptop: Laptop = Laptop(socket: "/proc/\(getpid())/fd/\(handle)", token: words[1], destination: destination)
        let control: Int32 = try laptop.open("hello", [])
        let greeting: Greeting = try Laptop.answer(on: control)
        laptop.makeCurrent()
        // A script that starts sshd in the background makes it ignore this signal.
        signal(SIGINT, SIG_DFL)
        _ = PlainThread.start { passOnSignals(from: control) }
        // A relative path that a command opens directly must not find a file of the node.
        chdir("/proc/fs")
        let settings: TemporaryFile = try TemporaryFile("launcher")
        defer { settings.remove() }
        let contexts: String = "\(settings.directory)/contexts.json"
        try NewFile(contexts).finish(with: Array(greeting.contexts.utf8))
        let files: LaptopFiles = LaptopFiles(laptop, id: greeting.id, variables: greeting.variables)
        let terminal: Terminal = terminal(for: greeting, files, settings: settings.directory)
        if let verb: [String] = localVerbs.first(where: LeadingOptions(greeting.arguments).rest.starts(with:)) {
            throw CLIError.usage(
                "`\(verb.joined(separator: " "))` does not work through the launcher",
                hint: "run it on a node, or with the client for Linux")
        }
        let status: Int32 = await LaptopFiles.$current.withValue(files) {
            await LocalFiles.$real.withValue(files.files) { await Hivemind.start(greeting.arguments, on: terminal) }
        }
        let _: Bool = try laptop.ask("contexts", [try String(contentsOfFile: contexts, encoding: .utf8)])
        return status
    }

    /// The launcher sends a signal's number, or 0 to show that it is still there.
    private static func passOnSignals(from control: Int32) {
        var limit: timeval = timeval(tv_sec: 60, tv_usec: 0)
        setsockopt(control, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        while let number: UInt8 = Laptop.frame(on: control)?.kind { kill(getpid(), Int32(number)) }
        kill(getpid(), SIGHUP)
    }

    private static func terminal(for greeting: Greeting, _ files: LaptopFiles, settings: String) -> Terminal {
        let node: Terminal = Terminal.current
        let fixed: [String: String] = ["PWD": Laptop.root + greeting.directory, "HIVEMIND_CONFIG_DIR": settings]
        let paths: Mutex<Set<String>> = Mutex([])
        var terminal: Terminal = node
        terminal.environment = { ownVariables.contains($0) ? node.environment($0) : fixed[$0] ?? files.variables[$0] }
        terminal.variables = {
            let home: [String: String] = files.variables.filter { $0.key == "HOME" }.mapValues { Laptop.root + $0 }
            return files.variables.merging(home) { $1 }.merging(fixed) { $1 }
        }
        terminal.laptopPath = { typed in
            paths.withLock { _ = $0.insert(typed) }
            var path: String = greeting.isWindows ? typed.replacing("\\", with: "/") : typed
            if greeting.isWindows, path.dropFirst().hasPrefix(":/") {
                path = "/\(path.prefix(1).uppercased())\(path.dropFirst(2))"
            }
            return path.hasPrefix("/") && !path.hasPrefix(Laptop.root) ? Laptop.root + path : path
        }
        terminal.readFile = { [terminal] source in
            guard case .file(let path) = source else { return try source.read() }
            return try files.read(terminal.absolutePath(path))
        }
        terminal.explained = { error in
            // Display only: any error that names such a path gets a clearer text.
            let named: Set<String> = paths.withLock { $0 }.union([Laptop.root])
            guard !files.isUsed, error.code == nil, named.contains(where: { error.message.contains($0) }) else {
                return error
            }
            return .usage(
                "through the launcher, this command cannot use a file of your computer",
                hint: "run the command on a node; for a single file, pass - and use a pipe or a redirection")
        }
        terminal.write = { node.write(Laptop.withoutRoot($0)) }
        terminal.writeError = { node.writeError(Laptop.withoutRoot($0)) }
        return terminal
    }
}
