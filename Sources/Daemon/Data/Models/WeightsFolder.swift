// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Glibc
internal import Model

/// The files of a model in the directory of a volume. Apps may write there, too: no link leads out of it, whoever made it.
struct WeightsFolder: Sendable {
    static let pieceBytesMax = 1 << 20
    /// SEEK_HOLE, which glibc's headers show to GNU sources only.
    private static let seekHole: Int32 = 4
    /// FICLONE, a macro.
    private static let cloneRequest: UInt = 0x4004_9409
    /// Among the parts: the model was never whole here.
    private static let newName = "new"
    /// A disk that is slow keeps nobody else from working.
    private static let threads = DiskThreads()

    /// Absolute.
    let path: String

    /// Closed when nobody has it any more.
    final class Open: Sendable {
        let descriptor: Int32
        init(_ descriptor: Int32) { self.descriptor = descriptor }
        deinit { close(descriptor) }
    }

    // MARK: - What is there

    /// Sizes of those of these files that are there, by path.
    func sizes(of files: [WeightsFile]) async throws -> [String: Int64] {
        try await Self.threads.run { () throws(Problem) in
            var sizes: [String: Int64] = [:]
            for file in files {
                guard let found = try self.open(file) else { continue }
                var info = stat()
                if fstat(found.descriptor, &info) == 0 { sizes[file.path] = Int64(info.st_size) }
            }
            return sizes
        }
    }

    /// - Returns: nil when it is not there.
    func content(of file: WeightsFile) async throws -> Open? {
        try await Self.threads.run { () throws(Problem) in try self.open(file) }
    }

    /// Reads a file again.
    /// - Parameter count: told of bytes as they are read.
    /// - Returns: false when it is gone, not what the hub has, or only a pointer to its content.
    func isWhole(_ file: WeightsFile, count: (Int) -> Void) async throws -> Bool {
        guard let found = try await content(of: file) else { return false }
        var digest = FileDigest(file)
        while digest.count <= file.sizeBytes {
            try Task.checkCancellation()
            let bytes = try await read(found, at: digest.count)
            if bytes.isEmpty { break }
            digest.add(bytes)
            count(bytes.count)
        }
        return digest.isRight && !digest.isPointer
    }

    /// - Returns: nothing at the end.
    func read(_ file: Open, at offset: Int64) async throws -> [UInt8] {
        try await Self.threads.run { () throws(Problem) in
            var failure: Int32 = 0
            let bytes = [UInt8](unsafeUninitializedCapacity: Self.pieceBytesMax) { buffer, count in
                var got = -1
                repeat {
                    got = pread(file.descriptor, buffer.baseAddress, buffer.count, off_t(offset))
                } while got < 0 && errno == EINTR
                if got < 0 { failure = errno }
                count = max(0, got)
            }
            errno = failure
            guard failure == 0 else { throw self.failure("read") }
            return bytes
        }
    }

    // MARK: - What comes

    /// A file that is not whole yet, with what an earlier try left of it.
    func part(of file: WeightsFile) async throws -> WeightsPart {
        let name = WeightsPart.name(of: file)
        let content = try await Self.threads.run { () throws(Problem) in
            let directory = try self.directory([WeightsFile.partsDirectory], makes: true)
            let descriptor = openat(
                directory?.descriptor ?? -1, name, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK, mode_t(0o644)
            )
            guard descriptor >= 0 else { throw self.failure("write to") }
            return Open(descriptor)
        }
        let part = WeightsPart(file, name, content, self)
        try await part.readAgain()
        return part
    }

    func write(_ bytes: [UInt8], to file: Open, at offset: Int64) async throws {
        try await Self.threads.run { () throws(Problem) in
            var done = 0
            while done < bytes.count {
                let count = bytes.withUnsafeBytes {
                    pwrite(
                        file.descriptor, $0.baseAddress.map { $0 + done }, bytes.count - done, off_t(offset) + done)
                }
                if count < 0, errno == EINTR { continue }
                guard count >= 0 else { throw self.failure("write to") }
                done += count
            }
        }
    }

    /// Has these bytes go to the disk from now on, and does not wait for it: the sync at the end finds little to do.
    func beginSync(of file: Open, _ range: Range<Int64>) async throws {
        try await Self.threads.run { () throws(Problem) in
            // Advice: where it is not taken, the sync does all.
            _ = posix_fadvise(file.descriptor, off_t(range.lowerBound), off_t(range.count), POSIX_FADV_DONTNEED)
        }
    }

    /// One file shares the blocks of another until either is written to: that takes neither time nor room.
    /// - Returns: false where the file system has no such thing, or another one has the source.
    func clone(_ source: Open, to file: Open) async throws -> Bool {
        try await Self.threads.run { () throws(Problem) in
            ioctl(file.descriptor, Self.cloneRequest, source.descriptor) == 0
        }
    }

    func cut(_ file: Open, to size: Int64) async throws {
        try await Self.threads.run { () throws(Problem) in
            guard ftruncate(file.descriptor, off_t(size)) == 0 else { throw self.failure("write to") }
        }
    }

    /// What came in spans has gaps when it broke off.
    func cutAtGap(_ file: Open) async throws {
        try await Self.threads.run { () throws(Problem) in
            var info = stat()
            guard fstat(file.descriptor, &info) == 0, info.st_size > 0 else { return }
            let gap = lseek(file.descriptor, 0, Self.seekHole)
            guard gap >= 0, gap < info.st_size else { return }
            // The last page before it need not be full.
            let page = off_t(sysconf(Int32(_SC_PAGESIZE)))
            guard ftruncate(file.descriptor, max(0, gap / page * page - page)) == 0 else {
                throw self.failure("write to")
            }
        }
    }

    /// The part gets the name of the file, in the place of what has it.
    func place(_ part: String, _ content: Open, as file: WeightsFile) async throws {
        try await Self.threads.run { () throws(Problem) in
            // The daemon may have been started with another mask.
            guard fchmod(content.descriptor, 0o644) == 0, fsync(content.descriptor) == 0,
                let from = try self.directory([WeightsFile.partsDirectory], makes: false),
                let to = try self.directory(file.names.dropLast(), makes: true),
                renameat(from.descriptor, part, to.descriptor, file.names.last ?? "") == 0,
                fsync(to.descriptor) == 0
            else { throw self.failure("write `\(file.path)` to") }
        }
    }

    /// What is left of files that nobody waits for any more.
    func removeParts() async throws {
        try await Self.threads.run { () throws(Problem) in
            guard let root = try self.directory([], makes: false),
                let parts = try self.directory([WeightsFile.partsDirectory], makes: false)
            else { return }
            for name in try self.names(in: parts) { unlinkat(parts.descriptor, name, 0) }
            unlinkat(root.descriptor, WeightsFile.partsDirectory, AT_REMOVEDIR)
        }
    }

    /// Until `removeParts`: what comes is of no use if the rest never does.
    func markNew() async throws {
        try await Self.threads.run { () throws(Problem) in
            guard let parts = try self.directory([WeightsFile.partsDirectory], makes: true) else { return }
            let made = openat(
                parts.descriptor, Self.newName, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK, mode_t(0o644))
            guard made >= 0 else { throw self.failure("write to") }
            close(made)
        }
    }

    /// The rest will not come: parts go, and whole files, too, if the model was never whole here.
    func giveUp(_ files: [WeightsFile]) async throws {
        try await Self.threads.run { () throws(Problem) in
            var info = stat()
            guard let parts = try self.directory([WeightsFile.partsDirectory], makes: false),
                fstatat(parts.descriptor, Self.newName, &info, AT_SYMLINK_NOFOLLOW) == 0
            else { return }
            for file in files {
                guard let directory = try self.directory(file.names.dropLast(), makes: false) else { continue }
                unlinkat(directory.descriptor, file.names.last ?? "", 0)
            }
            // Directories with something else in them stay.
            for file in files {
                var names = file.names.dropLast()
                while let name = names.popLast() {
                    guard let above = try self.directory(names, makes: false) else { continue }
                    unlinkat(above.descriptor, name, AT_REMOVEDIR)
                }
            }
        }
        try await removeParts()
    }

    /// Of all files that are not whole yet.
    func partBytes() async throws -> Int64 {
        try await Self.threads.run { () throws(Problem) in
            guard let parts = try self.directory([WeightsFile.partsDirectory], makes: false) else { return 0 }
            return try self.names(in: parts).reduce(0) { sum, name in
                var info = stat()
                let isThere = fstatat(parts.descriptor, name, &info, AT_SYMLINK_NOFOLLOW) == 0
                return isThere ? sum + min(Int64(info.st_size), Int64(info.st_blocks) * 512) : sum
            }
        }
    }

    func room() async throws -> DiskRoom? {
        try await Self.threads.run { () throws(Problem) in DiskRoom(at: self.path) }
    }

    // MARK: - Details

    private func names(in directory: Open) throws(Problem) -> [String] {
        let own = openat(directory.descriptor, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard own >= 0 else { throw failure("read") }
        guard let stream = fdopendir(own) else {
            close(own)
            throw failure("read")
        }
        defer { closedir(stream) }
        var names: [String] = []
        // A download has few parts, but a container can add any number of files.
        while names.count < 20_000, let entry = readdir(stream) {
            let name = withUnsafeBytes(of: &entry.pointee.d_name) {
                String(utf8: $0.prefix { $0 != 0 })
            }
            if name != ".", name != ".." { names.append(name) }
        }
        return names
    }

    /// - Returns: nil for what is not there, or no file.
    private func open(_ file: WeightsFile) throws(Problem) -> Open? {
        guard let directory = try directory(file.names.dropLast(), makes: false) else { return nil }
        // A pipe that somebody put there is not waited for.
        let descriptor = openat(
            directory.descriptor, file.names.last ?? "", O_RDONLY | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else {
            guard [ENOENT, ELOOP, ENXIO].contains(errno) else { throw failure("read `\(file.path)` in") }
            return nil
        }
        let found = Open(descriptor)
        var info = stat()
        return fstat(descriptor, &info) == 0 && info.st_mode & S_IFMT == S_IFREG ? found : nil
    }

    /// - Returns: nil for one that is not there and not to be made.
    private func directory(_ names: some Sequence<String>, makes: Bool) throws(Problem) -> Open? {
        let flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC
        let root = Glibc.open(path, flags)
        guard root >= 0 else { throw failure("open") }
        var current = Open(root)
        for name in names {
            let isNew = makes && mkdirat(current.descriptor, name, 0o755) == 0
            let next = openat(current.descriptor, name, flags | O_NOFOLLOW)
            guard next >= 0 else {
                guard !makes, [ENOENT, ENOTDIR, ELOOP].contains(errno) else { throw failure("create `\(name)` in") }
                return nil
            }
            current = Open(next)
            if isNew { fchmod(next, 0o755) }
        }
        return current
    }

    private func failure(_ doing: String) -> Problem {
        let number = errno
        let text = "cannot \(doing) `\(path)`: \(errorText(number))"
        return switch number {
        case ENOSPC, EDQUOT: Problem(.noSpace, text, hint: "free disk space on that node, then install the model again")
        default: Problem(.conflict, text, hint: "check the disk of that node")
        }
    }
}
