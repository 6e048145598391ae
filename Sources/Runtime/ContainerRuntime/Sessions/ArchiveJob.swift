// SPDX-License-Identifier: Apache-2.0
package import Archive
internal import CUnpack
internal import Glibc
internal import Model
package import Workers

/// Packs, unpacks or checks a team's files in a worker. Each job reads one descriptor, and all but `check` write to another.
package enum ArchiveJob: WorkerJob {
    /// One of the two copies of a move.
    package enum Pass: Codable, Sendable { case first, second }

    /// From a root directory to a socket.
    case pack(path: String, sparse: Bool)
    /// The same for all files. A third descriptor keeps the `TreeMemory` between the passes.
    case packForMove(Pass, sparse: Bool)
    /// From a socket to a root directory.
    case unpack(path: String, TarReader.Options)
    case copyDirectory
    /// Reads an archive's file until the deadline, and rejects members below symbolic links.
    case check(deadline: ContinuousClock.Instant)
    /// From an archive's file to a socket, without compression.
    case sendPlain
    /// From file to file. The error has the number that `hm_unpack` returns.
    case decompress(isGzip: Bool, bytesMax: Int64)

    /// Blocks.
    /// - Parameter share: as in `Worker`.
    package func perform(on files: [Int32], for share: String?) throws(ArchiveError) {
        let failure: ArchiveError?
        do { failure = try Worker.run(self, files: files, share: share) } catch {
            throw ArchiveError(error.reason.message + (error.reason.hint.map { "; \($0)" } ?? ""), errno: EIO)
        }
        if let failure { throw failure }
    }

    package func run(_ daemon: WorkerLink, files: [Int32]) throws {
        var failure: ArchiveError?
        var unsent: [UInt8] = []
        func flush() throws(ArchiveError) {
            defer { unsent.removeAll(keepingCapacity: true) }
            guard !unsent.isEmpty else { return }
            try unsent.withUnsafeBytes { all in
                Result { () throws(ArchiveError) in try TarWriter.send(all, to: files[1]) }
            }.get()
        }
        // Each write wakes the daemon, so small files are sent together.
        let send: TarWriter.Output = { (bytes) throws(ArchiveError) in
            unsent += bytes
            if unsent.count >= 64 << 10 { try flush() }
        }
        do { try work(on: files, send) } catch { failure = error }
        do { try flush() } catch { failure = failure ?? error }
        try daemon.send(failure)
    }

    private func work(on files: [Int32], _ send: @escaping TarWriter.Output) throws(ArchiveError) {
        switch self {
        case .pack(let path, let sparse): try TarWriter.write(source: path, in: files[0], sparse: sparse, to: send)
        case .packForMove(let step, let sparse):
            let memory = TreeMemory()
            if step == .second { memory.load(from: files[2]) }
            let pass = TarWriter.Pass(memory, directory: FilePurpose.firstCopy, isSecond: step == .second)
            try TarWriter.write(source: "/", in: files[0], pass, sparse: sparse, to: send)
            if step == .first { memory.save(to: files[2]) }
        case .unpack(let path, let options): try TarReader.read(to: path, of: files[1], options, socket: files[0])
        case .copyDirectory: try TreeCopy.copy(from: files[0], to: files[1])
        case .check(let deadline):
            _ = try TarReader.survey(file: files[0], for: [], followsLinks: false) { _ in
                if ContinuousClock.now > deadline { lseek(files[0], 0, SEEK_END) }
            }
        case .sendPlain:
            _ = try TarReader.survey(file: files[0], for: []) { piece in
                guard (try? send(piece)) == nil else { return }
                shutdown(files[1], Int32(SHUT_WR))
                lseek(files[0], 0, SEEK_END)
            }
        case .decompress(let isGzip, let bytesMax):
            let status = hm_unpack(isGzip ? HM_UNPACK_GZIP : HM_UNPACK_ZSTD, files[0], files[1], bytesMax)
            guard status == 0 else { throw ArchiveError(String(cString: strerror(status)), errno: status) }
        }
    }
}
