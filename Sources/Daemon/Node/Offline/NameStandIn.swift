// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import DaemonSupport
internal import Discovery
internal import FoundationEssentials
internal import Glibc
package import Model
internal import NIOPosix
internal import Orchestrator
internal import Programs
internal import Replication
internal import Store

/// Answers names in the place of a daemon that has ended, from the state as it left it, until the next one has a table of its own.
///
/// Clients notice nothing: the sockets are those of the daemon, and go on to the next.
public enum NameStandIn {
    static let socketsMax = 128
    /// The first of the files it is given: a local socket at which the next daemon asks for the others, those of the name server.
    package static let firstFile: Int32 = 3
    private static let socketName = "names.sock"
    private static let stateName = "state.sqlite"
    private static let twinsName = "names-ipv6.json"

    /// Of the verb that runs it. They name a file of the data directory, by which processes of a node are known.
    /// - Parameter file: what `listen` gave.
    package static func arguments(dataDirectory: String, sockets: Int, file: UInt64) -> [String] {
        ["admin", "answer-names", "\(dataDirectory)/\(stateName)", "--sockets", "\(sockets)", "--file", "\(file)"]
    }

    /// Keeps what the state does not tell.
    package static func keep(_ twins: IPv6Twins?, in directory: String) throws {
        let path = "\(directory)/\(twinsName)"
        guard let twins else {
            unlink(path)
            return
        }
        try replaceFile(path, with: try JSON.encode(twins))
    }

    /// - Parameters:
    ///   - state: path of the state.
    ///   - sockets: how many there are of the name server.
    ///   - file: number of the file at which the next daemon asks for them.
    /// - Throws: `DaemonError` where it was not started by a daemon; what is wrong with the state.
    public static func run(state: String, sockets: Int, file: UInt64) async throws {
        guard (2...socketsMax).contains(sockets), state.hasSuffix("/\(stateName)"),
            (firstFile...firstFile + Int32(sockets)).allSatisfy(isSocket)
        else {
            throw DaemonError(
                "this command is internal: the daemon starts it and passes it the DNS sockets",
                hint: "run `hivemind daemon` instead: it serves DNS and starts this fallback server automatically")
        }
        let directory = String(state.dropLast(stateName.count + 1))
        let names = NameSockets(descriptors: (1...Int32(sockets)).map { firstFile + $0 })
        // It was started by a number, that of an open file.
        writeText("hivemindd", to: "/proc/self/comm")
        let (ended, end) = AsyncStream<Void>.makeStream()
        // The next daemon may be there already.
        let status = PlainThread.start {
            handOver(names, in: directory, file)
            end.finish()
        }
        guard status == 0 else { throw DaemonError("cannot start a thread: \(errorText(status))") }
        var table = try StateMachine.read(fileAt: state) { state in
            try Tables.make(state, index: try state.meta().appliedIndex).names
        }
        if let data = fileContents("\(directory)/\(twinsName)") {
            table.twins = try JSON.decode(IPv6Twins.self, from: data)
        }
        // Nobody is left who would ask.
        guard !table.clients.isEmpty, let copies = names.duplicated() else { return }
        let server = DNSServer(eventLoopGroup: MultiThreadedEventLoopGroup(numberOfThreads: 1))
        await server.publish(table)
        try await server.start(on: copies)
        for await _ in ended {}
        await server.finish()
    }

    // MARK: - From one daemon to the next

    /// For a daemon to hand on; there is one for each data directory.
    /// - Returns: the socket and the number of its file, which nobody finds before `show`.
    package static func listen(_ directory: String) -> (socket: Int32, file: UInt64)? {
        let new = "\(socketName).new"
        unlink("\(directory)/\(new)")
        let socket = at(directory, new) { descriptor, address, size in
            guard bind(descriptor, address, size) == 0 else { return false }
            chmod("\(directory)/\(new)", 0o600)
            return Glibc.listen(descriptor, 4) == 0
        }
        return socket.flatMap { socket in number(of: "\(directory)/\(new)").map { (socket, $0) } }
    }

    /// From now on the next daemon comes to this one.
    package static func show(in directory: String) {
        rename("\(directory)/\(socketName).new", "\(directory)/\(socketName)")
    }

    /// Nil when there is no stand-in.
    package static func connect(_ directory: String) -> Int32? {
        at(directory, socketName) { descriptor, address, size in
            // One that is just beginning takes a moment.
            var limit = timeval(tv_sec: 10, tv_usec: 0)
            for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
                setsockopt(descriptor, SOL_SOCKET, option, &limit, socklen_t(MemoryLayout<timeval>.size))
            }
            return Glibc.connect(descriptor, address, size) == 0
        }
    }

    /// By the directory's descriptor: the address of a local socket has room for short paths only.
    private static func at(
        _ directory: String, _ name: String, _ use: (Int32, UnsafePointer<sockaddr>, socklen_t) -> Bool
    ) -> Int32? {
        let folder = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard folder >= 0 else { return nil }
        defer { close(folder) }
        let descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return nil }
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        let path = Array("/proc/self/fd/\(folder)/\(name)".utf8)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path) }
        let isDone = withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                use(descriptor, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
            }
        }
        if isDone { return descriptor }
        close(descriptor)
        return nil
    }

    /// Returns when a daemon answers itself, or when this data directory is no longer there for one.
    private static func handOver(_ names: NameSockets, in directory: String, _ file: UInt64) {
        while true {
            var waiting = pollfd(fd: firstFile, events: Int16(POLLIN), revents: 0)
            guard poll(&waiting, 1, 5_000) > 0 else {
                // Another file in its place is that of a later daemon.
                guard number(of: "\(directory)/\(socketName)") == file else { return }
                continue
            }
            let link = hm_accept(firstFile, nil, nil)
            guard link >= 0 else {
                usleep(100_000)
                continue
            }
            defer { close(link) }
            var byte: UInt8 = 0
            guard hm_send_files(link, names.descriptors, Int32(names.descriptors.count)) == 0 else { continue }
            // It says so when it has a table. One that ends before that leaves things as they are.
            waiting.fd = link
            while poll(&waiting, 1, -1) < 0, errno == EINTR {}
            if recv(link, &byte, 1, 0) == 1 { return }
        }
    }

    /// An open descriptor proves nothing: the Swift runtime opens its own files under the same numbers.
    private static func isSocket(_ descriptor: Int32) -> Bool {
        var file = stat()
        return fstat(descriptor, &file) == 0 && file.st_mode & S_IFMT == S_IFSOCK
    }

    private static func number(of path: String) -> UInt64? {
        var file = stat()
        return lstat(path, &file) == 0 ? UInt64(file.st_ino) : nil
    }
}
