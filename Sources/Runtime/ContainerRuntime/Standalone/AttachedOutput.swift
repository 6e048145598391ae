// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
public import Model

/// One client's copy of a container's output, until the end of the current or next attempt. `hivemind-log` writes it.
public final class AttachedOutput: ContainerSession {
    private let directory: String
    private let paths: [String]
    private let session: PipeSession

    init(in directory: String, patienceSeconds: UInt8) throws(RuntimeError) {
        try TaskFiles.makeDirectories(directory)
        let stem: String = "\(directory)/\(patienceSeconds)-\(UInt64.random(in: 0 ... .max))"
        let paths: [String] = ["\(stem).0", "\(stem).1"]
        var files: [Int32] = []
        for path in paths {
            let file: Int32 = mkfifo(path, 0o600) == 0 ? open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC) : -1
            guard file >= 0 else {
                let failure: RuntimeError = TaskFiles.failure("create", path)
                for file in files { Glibc.close(file) }
                for path in paths { unlink(path) }
                throw failure
            }
            // F_SETPIPE_SZ.
            _ = fcntl(file, 1031, Int32(1 << 20))
            files.append(file)
        }
        self.directory = directory
        self.paths = paths
        session = PipeSession(PipeSession.Ends(output: files[0], errors: files[1]), PipeSession.Peer())
    }

    deinit {
        for path in paths { unlink(path) }
        rmdir(directory)
    }

    /// The code of `.ended` has no meaning.
    public func read() async throws -> SessionOutput? { try await session.read() }

    /// Whether the output ended early, because the client did not read it.
    public var wasDropped: Bool { access(paths[0], F_OK) != 0 }

    /// Ends the output after what has been written. Needed if the container ended, or failed to start, without seeing this client.
    public func finish() {
        for path in paths {
            let file: Int32 = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC)
            if file >= 0 { Glibc.close(file) }
        }
    }

    // It carries only output.
    public func write(_ bytes: [UInt8], within _: Duration) -> Int { bytes.count }
    public func endInput() {}
    public func resize(_: TerminalSize) {}
    public func signal(_: String) {}

    /// Interrupts `read`.
    public func close() async { await session.close() }
}
