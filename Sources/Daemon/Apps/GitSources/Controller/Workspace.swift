// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs

/// A node's files for sources: a temporary directory for each check and deploy, and the caches of their builds.
struct Workspace: Sendable {
    let dataDirectory: String

    private var temporary: String { "\(dataDirectory)/git" }
    private var caches: String { BuildCache.root(in: dataDirectory) }

    /// The directory's name is short, because it contains a socket.
    func withDirectory<Value>(_ purpose: String, _ body: (String) async throws -> Value) async throws -> Value {
        let path: String = "\(temporary)/\(String(StableHash.of(purpose.utf8), radix: 36))"
        try ensureDirectory(temporary, mode: 0o700)
        guard mkdir(path, 0o700) == 0 else {
            let fault = ProgramFault(number: errno)
            await Self.remove(path)
            throw SourceFailure("cannot create `\(path)` on the leader: \(fault)")
        }
        let result: Result<Value, any Error>
        do { result = .success(try await body(path)) } catch { result = .failure(error) }
        await Self.remove(path)
        return try result.get()
    }

    /// A child process may have put a link at the path, so this replaces whatever is there.
    static func write(_ text: String, to path: String) throws {
        unlink(path)
        let file: Int32 = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw SourceFailure("cannot create `\(path)`: \(ProgramFault(number: errno))") }
        defer { close(file) }
        guard Glibc.write(file, text, text.utf8.count) == text.utf8.count else { throw SourceFailure.diskFull }
    }

    /// Reads a file that a child process has written. It follows no link, and cuts the file at `bytesMax`.
    static func read(_ path: String, bytesMax: Int = 1 << 20) -> Data? {
        let file: Int32 = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: max(0, min(bytesMax, Int(lseek(file, 0, SEEK_END)))))
        let count: Int = pread(file, &bytes, bytes.count, 0)
        return count < 0 ? nil : Data(bytes[..<count])
    }

    /// Removes the files of interrupted work, and unused caches. No work may be running.
    func clean(keeping kept: Set<String>) async {
        await Self.remove(temporary)
        // Caches of release 0.3.0 have no underscore. Those with other keys belong to other front ends.
        for name in Self.names(in: caches) where !kept.contains(name) && (name.contains("_git") || !name.contains("_"))
        {
            await Self.remove("\(caches)/\(name)")
        }
    }

    private static func names(in path: String) -> [String] {
        (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
    }

    /// `rm` copes with trees of any depth. The next `clean` repeats a removal that failed.
    private static func remove(_ path: String) async {
        if rmdir(path) != 0, errno != ENOENT { _ = await run("rm", ["-rf", "--one-file-system", path]) }
    }

    private static func run(_ program: String, _ arguments: [String]) async -> String {
        await Thread.value {
            (try? ProgramStart(program, arguments).run(bytesMax: 4_096, within: .seconds(300)))?.text ?? ""
        }
    }
}
