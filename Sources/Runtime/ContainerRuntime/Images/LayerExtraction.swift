// SPDX-License-Identifier: Apache-2.0
internal import Archive
internal import Crypto
internal import Glibc
internal import Programs
internal import Synchronization
internal import Workers

/// Decompresses, hashes and extracts one layer in a single pass. It runs once.
final class LayerExtraction: Sendable {
    private struct State {
        var isCancelled: Bool = false
        /// Cleared before the process is reaped, so that no other process gets its signal.
        var decompressor: Int32?
    }

    /// F_SETPIPE_SZ, which Glibc does not export.
    private static let setPipeSize: Int32 = 1031

    private let blobPath: String
    private let position: TarReader.Layer
    private let state: Mutex<State> = Mutex(State())

    init(blobPath: String, isLowest: Bool) {
        self.blobPath = blobPath
        position = isLowest ? .lowest : .upper
    }

    /// Creates `directory`. The caller deletes it if the extraction fails.
    /// - Returns: the digest of the uncompressed layer.
    func run(into directory: String) async throws -> String {
        try await withTaskCancellationHandler {
            try await Blocking.runLong { Result { try self.extract(into: directory) } }.get()
        } onCancel: {
            state.withLock { state in
                state.isCancelled = true
                if let process = state.decompressor { kill(process, SIGKILL) }
            }
        }
    }

    private func extract(into directory: String) throws -> String {
        let blob = open(blobPath, O_RDONLY | O_CLOEXEC)
        guard blob >= 0 else { throw TaskFiles.failure("open", blobPath) }
        defer { close(blob) }
        guard mkdir(directory, 0o700) == 0 else { throw TaskFiles.failure("create", directory) }
        let root = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard root >= 0 else { throw TaskFiles.failure("open", directory) }
        defer { close(root) }
        guard fchmod(root, 0o755) == 0 else { throw TaskFiles.failure("set the permissions of", directory) }

        var hash = SHA256()
        try decompressing(blob) { input in
            try TarReader.extract(position, from: input, into: root) { bytes in
                hash.update(bufferPointer: bytes)
                return !self.state.withLock { $0.isCancelled }
            }
        }
        return Digest.text(hash.finalize())
    }

    /// Passes a gzip blob through ISA-L's `igzip`, which is at least twice as fast as zlib. `body` gets the blob itself
    /// if that program is not installed, or for another format. The diff ID makes the exit code irrelevant.
    private func decompressing(_ blob: Int32, _ body: (_ input: Int32) throws -> Void) throws {
        var magic: [UInt8] = [0, 0]
        guard pread(blob, &magic, magic.count, 0) == magic.count, magic == [0x1f, 0x8b] else { return try body(blob) }
        let pipe = try ProgramPipe()
        _ = fcntl(pipe.writer, Self.setPipeSize, 1 << 20)
        let start = ProgramStart("igzip", ["-d", "-c"], files: [0: .open(blob), 1: .open(pipe.writer)])
        guard let process = try? start.begin() else { return try body(blob) }
        pipe.closeWriter()
        state.withLock { state in
            state.decompressor = process
            if state.isCancelled { kill(process, SIGKILL) }
        }
        defer {
            state.withLock { $0.decompressor = nil }
            kill(process, SIGKILL)
            _ = ProgramStart.wait(for: process)
            pipe.closeReader()
        }
        try body(pipe.reader)
    }
}
