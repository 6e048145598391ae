// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs
internal import ProjectDeploys

/// A node's files for sources: a temporary directory for each check and deploy, and the caches of their builds.
struct Workspace: Sendable {
    let dataDirectory: String

    private var temporary: String { "\(dataDirectory)/git" }
    private var caches: String { BuildCache.root(in: dataDirectory) }

    var cacheNames: [String] { ScratchDirectories.names(in: caches) }
    var checkouts: KeptCheckouts { KeptCheckouts(root: "\(dataDirectory)/checkouts") }
    var temporaryPaths: [String] { ScratchDirectories.names(in: temporary).map { "\(temporary)/\($0)" } }

    func withDirectory<Value>(_ body: (String) async throws -> Value) async throws -> Value {
        try await ScratchDirectories(root: temporary).withDirectory(body)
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

    /// Removes these caches, except those that a client has used recently.
    func removeCaches(ofNoSource names: Set<String>) async {
        var ages: [String: Int] = [:]
        for name in names {
            // Each build sets the mode of its cache.
            var info = stat()
            if lstat("\(caches)/\(name)", &info) == 0 { ages[name] = time(nil) - info.st_ctim.tv_sec }
        }
        // After the rename, a build that starts gets a new cache instead of a half-deleted one.
        for name in Self.staleClientCaches(idleSeconds: ages) + Array(names.filter { $0.contains("_git") }) {
            rename("\(caches)/\(name)", "\(caches)/\(newID())")
        }
        // These have no underscore, like the caches of release 0.3.0.
        for name in cacheNames where !name.contains("_") && !Task.isCancelled {
            await ScratchDirectories.remove("\(caches)/\(name)")
        }
    }

    /// Each token has its own cache, and no record shows when its last build was. A namespace keeps the four newest for
    /// two weeks, and every cache that a running build may use.
    static func staleClientCaches(idleSeconds: [String: Int]) -> [String] {
        let own: [(key: String, value: Int)] = idleSeconds.filter {
            $0.key.contains("_api") || $0.key.contains("_upload")
        }.sorted { $0.value < $1.value }
        return Dictionary(grouping: own) { $0.key.prefix { $0 != "_" } }.values.flatMap { caches in
            caches.enumerated().filter { $1.value > ($0 < 4 ? 14 * 86_400 : 3 * 3_600) }.map(\.element.key)
        }.sorted()
    }
}
