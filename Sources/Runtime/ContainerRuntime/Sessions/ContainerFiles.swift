// SPDX-License-Identifier: Apache-2.0
internal import Archive
internal import CLinux
internal import CoreFoundation
internal import Glibc
internal import Idioms
internal import Model
internal import Programs
internal import Synchronization
internal import Workers

/// The files a running container sees, its volumes among them, or those below a directory. No link in them leads out.
struct ContainerFiles: Sendable {
    private let directory: String
    /// Whether it must be there to the end, as a container's files need not: they go with its process.
    private let mustStay: Bool

    private static let textBytesMax = 1 << 20

    /// - Parameter pid: of the container's first process.
    init(pid: pid_t) { (directory, mustStay) = ("/proc/\(pid)/root", false) }
    /// - Parameter root: an open root directory of a container that does not run.
    init(root: Int32) { (directory, mustStay) = ("/proc/self/fd/\(root)", false) }

    init(below directory: String) { (self.directory, mustStay) = (directory, true) }

    private func root() throws(RuntimeError) -> Int32 {
        let root = open(directory, HM_O_PATH | O_DIRECTORY | O_CLOEXEC)
        guard root >= 0 else { throw TaskFiles.failure("open", directory) }
        return root
    }

    func users() throws(RuntimeError) -> UserDatabase {
        let root = try root()
        defer { close(root) }
        return UserDatabase(passwd: Self.text("/etc/passwd", root), group: Self.text("/etc/group", root))
    }

    /// Empty when there is none.
    private static func text(_ path: String, _ root: Int32) -> String {
        let file = hm_open_in_root(root, path, O_RDONLY | O_NONBLOCK, 0)
        guard file >= 0 else { return "" }
        defer { close(file) }
        var all: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 64 << 10)
        while all.count < textBytesMax {
            let count = read(file, &buffer, buffer.count)
            guard count > 0 else { break }
            all += buffer[..<count]
        }
        return String(utf8: all)
    }

    // MARK: - Copying

    /// What is at `path`, as a tar stream.
    /// - Throws: `mountSourceMissing` when there is nothing.
    func reading(_ path: String, _ move: (pass: ArchiveJob.Pass, list: TreeCopies.List)? = nil, sparse: Bool = false)
        throws(RuntimeError)
        -> PipeSession
    {
        let root = try root()
        let there = hm_open_in_root(root, path, HM_O_PATH | O_NOFOLLOW, 0)
        guard there >= 0 else {
            close(root)
            throw Self.missing(path, -there)
        }
        close(there)
        return try copying(root) { [self, share = Worker.share] (socket, root) throws(ArchiveError) in
            if let move {
                let job = ArchiveJob.packForMove(move.pass, sparse: sparse)
                try job.perform(on: [root, socket, move.list.file], for: share)
            } else {
                try ArchiveJob.pack(path: path, sparse: sparse).perform(on: [root, socket], for: share)
            }
            // What is deleted file by file looks like a smaller tree.
            guard !mustStay || isStill(root) else {
                throw ArchiveError("`\(directory)` was deleted or replaced while it was being read")
            }
        }
    }

    private func isStill(_ root: Int32) -> Bool {
        var (there, own) = (stat(), stat())
        return stat(directory, &there) == 0 && fstat(root, &own) == 0 && there.st_dev == own.st_dev
            && there.st_ino == own.st_ino
    }

    /// Takes a tar stream and makes its files.
    /// - Throws: `mountSourceMissing` when there is no such directory.
    func writing(_ target: FileTarget) throws(RuntimeError) -> PipeSession {
        let root = try root()
        // Below a directory is what becomes a volume's once it is whole.
        let options = TarReader.Options(
            isContent: target.isContent, keepsOwner: target.keepsOwner, isScratch: mustStay, keepsPrivileges: true)
        do throws(ArchiveError) { try TarReader.check(target.path, of: root, options) } catch {
            close(root)
            throw RuntimeError(
                .mountSourceMissing, error.message, hint: "check that the destination directory exists")
        }
        return try copying(root) { [share = Worker.share] (socket, root) throws(ArchiveError) in
            try ArchiveJob.unpack(path: target.path, options).perform(on: [socket, root], for: share)
        }
    }

    private static func missing(_ path: String, _ number: Int32) -> RuntimeError {
        let text = errorText(number)
        return RuntimeError(
            .mountSourceMissing,
            number == ENOENT ? "`\(path)` does not exist in the container" : "cannot access `\(path)`: \(text)",
            hint: number == ENOSYS
                ? "this operation requires Linux 5.6 or later" : "browse the container's files with `hivemind shell`")
    }

    /// Runs `work` on a thread with one end of a pair of sockets; the session has the other. What goes wrong comes out of the
    /// session as error output and exit code 1.
    private func copying(
        _ root: Int32, _ work: @escaping @Sendable (_ socket: Int32, _ root: Int32) throws(ArchiveError) -> Void
    ) throws(RuntimeError) -> PipeSession {
        var data: [Int32] = [-1, -1]
        var errors: [Int32] = [-1, -1]
        let flags = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
        guard socketpair(AF_UNIX, flags, 0, &data) == 0, socketpair(AF_UNIX, flags, 0, &errors) == 0 else {
            let failure = TaskFiles.failure("create", "a pair of sockets")
            for descriptor in data + errors + [root] where descriptor >= 0 { close(descriptor) }
            throw failure
        }
        let (own, words) = (data[0], errors[0])
        let outcome = Outcome()
        let status = PlainThread.start {
            do throws(ArchiveError) { try work(own, root) } catch {
                outcome.code.withLock { $0 = 1 }
                let text = Array("\(error.message)\n".utf8)
                _ = send(words, text, text.count, Int32(MSG_NOSIGNAL))
            }
            for descriptor in [own, words, root] { close(descriptor) }
        }
        guard status == 0 else {
            for descriptor in data + errors + [root] { close(descriptor) }
            throw RuntimeError(.internal, "cannot start a thread to copy files: \(errorText(status))")
        }
        return PipeSession(
            PipeSession.Ends(input: data[1], output: data[1], errors: errors[1], isSocket: true),
            PipeSession.Peer(exitCode: { outcome.code.withLock { $0 } }))
    }

    private final class Outcome: Sendable { let code = Mutex(0) }
}
