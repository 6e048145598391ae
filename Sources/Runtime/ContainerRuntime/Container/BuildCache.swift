// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Idioms
internal import Model
internal import Programs
internal import Synchronization

/// The layers that builds keep on a node. The cache is no volume, because every user of the namespace could change that.
///
/// It replaces an empty directory of a builder's job, which locks it. The builder can write there, so follow no link in it.
public enum BuildCache {
    /// The job's label with the key of its cache.
    public static let label: String = "hivemind.build-cache"
    /// The name of the empty directory.
    public static let directory: String = "cache"
    /// A builder ends when this file appears in its cache.
    public static let stopFile: String = "stop"

    private static let removing: Int = -1
    /// The number of running builds, or `removing`, by the path of the cache.
    private static let uses: Mutex<[String: Int]> = Mutex([:])

    public static func root(in dataDirectory: String) -> String { "\(dataDirectory)/build-cache" }

    /// The name of a cache's directory. Old ones have no underscore.
    public static func name(key: String, namespace: String) -> String { "\(namespace)_\(key)" }

    /// Protects a cache from `remove` until `endUse`.
    /// - Returns: false while it is being removed.
    public static func beginUse(_ path: String) -> Bool {
        uses.withLock { uses in
            guard uses[path] != removing else { return false }
            uses[path, default: 0] += 1
            return true
        }
    }

    public static func endUse(_ path: String) {
        uses.withLock { $0[path] = $0[path].flatMap { $0 > 1 ? $0 - 1 : nil } }
    }

    public static func isBuilding(_ path: String) -> Bool { uses.withLock { $0[path] ?? 0 > 0 } }

    /// When its builder last ran, in seconds since 1970.
    public static func lastUse(of path: String) -> Int64? {
        var info = stat()
        return lstat(path, &info) == 0 ? Int64(info.st_mtim.tv_sec) : nil
    }

    /// Ends the cache's idle builder, and deletes the directory. Blocks.
    /// - Returns: false if a build uses it.
    public static func remove(_ path: String) -> Bool {
        let isClaimed = uses.withLock { uses in
            guard uses[path] == nil else { return false }
            uses[path] = removing
            return true
        }
        guard isClaimed else { return false }
        // After the rename, a build that starts gets a new cache instead of a half-deleted one.
        let parent = path.parts(between: "/").dropLast().joined(separator: "/")
        let old = "\(parent)/\(String(UInt64.random(in: 0 ... .max), radix: 36))"
        let isMoved = stopBuilder(of: path) && rename(path, old) == 0
        uses.withLock { $0[path] = nil }
        guard isMoved else { return false }
        let removal = ProgramStart("/bin/rm", ["-rf", "--one-file-system", "--", old])
        return (try? removal.run(bytesMax: 0, within: .seconds(3_600)))?.status == 0
    }

    /// Waits up to ten seconds for the builder to end. Blocks.
    /// - Returns: whether the cache has no builder.
    public static func stopBuilder(of path: String) -> Bool {
        let folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard folder >= 0 else { return true }
        defer { close(folder) }
        for _ in 0..<500 {
            if FileLock.acquire(folder, within: .zero) { return true }
            write("", to: stopFile, in: path)
            usleep(20_000)
        }
        return false
    }

    /// Replaces a file at the top of a cache.
    @discardableResult
    public static func write(_ text: String, to name: String, in path: String) -> Bool {
        unlink("\(path)/\(name)")
        let file = open("\(path)/\(name)", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o644)
        guard file >= 0 else { return false }
        defer { close(file) }
        // The builder is another user, and the daemon's umask may be strict.
        return fchmod(file, 0o644) == 0 && writeAll(Array(text.utf8), to: file)
    }

    /// Creates a cache unless it exists.
    public static func create(_ path: String, in dataDirectory: String) throws(RuntimeError) {
        for step in [root(in: dataDirectory), path] where mkdir(step, 0o700) != 0 && errno != EEXIST {
            throw TaskFiles.failure("create directory", step)
        }
        // The job's first process locks the directory. The parent keeps other users of the node out.
        guard chmod(path, 0o755) == 0 else { throw TaskFiles.failure("create directory", path) }
    }

    /// - Returns: the path of the container's cache; nil for an ordinary empty directory.
    static func ensure(_ empty: EmptyDirectory, of container: ContainerSpec, in dataDirectory: String)
        throws(RuntimeError) -> String?
    {
        // Anybody can set the label, but only callers who may control the node can add this capability.
        guard empty.name == directory, container.service.capabilitiesAdd.contains("CAP_SYS_ADMIN"),
            let key = container.service.labels[label], (1...64).contains(key.utf8.count),
            key.allSatisfy({ $0.isASCIIAlphanumeric() })
        else { return nil }
        let path = "\(root(in: dataDirectory))/\(name(key: key, namespace: container.app.namespace))"
        try create(path, in: dataDirectory)
        return path
    }
}
