// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs
internal import Replication

/// The folder `upgrade` in the data directory. One version writes these files and the next reads them, so fields may
/// only be added. All calls block.
struct UpgradeFiles: Sendable {
    /// A restart with a new package. The file is deleted when the package is installed.
    struct Attempt: Codable, Sendable {
        var package: StagedPackage
        var timeoutMilliseconds: Int64
        var stableMilliseconds: Int64
        var failure: String?
    }

    struct Installed: Codable, Sendable {
        var sha256: String
        /// `Installation.runningStamp` of the package's daemon.
        var stamp: String?
    }

    /// The latest upgrade that this node has run for the whole cluster.
    struct Run: Codable, Sendable {
        var progress: UpgradeProgress
        var lock: UpgradeLock
        /// The checksums of the uploads.
        var packages: [String]
        /// Nil before the first restart of a node.
        var checkpoint: UpgradeSequence.Checkpoint?
    }

    let directory: String

    init(dataDirectory: String) { directory = dataDirectory + "/upgrade" }

    var lock: String { directory + "/lock.json" }
    var installed: String { directory + "/installed.json" }
    var run: String { directory + "/run.json" }
    /// Holds the packages that wait for a run.
    var uploads: String { directory + "/uploads" }
    /// Holds everything that is deleted after an upgrade.
    var work: String { directory + "/work" }
    var attempt: String { work + "/attempt.json" }

    func upload(_ sha256: String) -> String { "\(uploads)/\(sha256)" }

    /// Nil if the file is missing or damaged.
    func read<Value: Decodable>(_ type: Value.Type, _ path: String) -> Value? {
        fileContents(path).flatMap { try? JSON.decode(type, from: $0) }
    }

    func write(_ value: some Encodable, _ path: String) throws {
        try ensureDirectory(directory, mode: 0o700)
        try replaceFile(path, with: try JSON.encode(value))
    }

    /// Creates an empty folder for a package.
    /// - Returns: the path for the package's file.
    func makePlace(for sha256: String, bytes: Int64) throws -> String {
        guard Hexadecimal.bytes(sha256)?.count == 32 else {
            throw Problem(.badRequest, "invalid checksum \(Validation.shown(sha256)): expected 64 hexadecimal digits")
        }
        guard bytes <= UpgradePackage.bytesMax else {
            throw Problem(.payloadTooLarge, "the package is larger than 1 GiB", hint: "use a file of `make package`")
        }
        try Self.remove("\(work)/\(sha256)")
        try ensureDirectory(directory, mode: 0o700)
        try ensureDirectory(work, mode: 0o700)
        let others: Int = try FileManager.default.contentsOfDirectory(atPath: work).count { $0.utf8.count == 64 }
        guard others < UpgradePackage.countMax else {
            throw Problem(.badRequest, "an upgrade can have at most \(UpgradePackage.countMax) packages")
        }
        // The package, its unpacked files, and a reserve for the Raft log.
        try Self.require(bytes: bytes * 7 + (128 << 20), in: work)
        try ensureDirectory("\(work)/\(sha256)", mode: 0o700)
        return file(of: sha256)
    }

    func file(of sha256: String) -> String { "\(work)/\(sha256)/package.deb" }

    static func require(bytes: Int64, in directory: String) throws(Problem) {
        guard let free = DiskRoom(at: directory)?.freeBytes, free < bytes else { return }
        throw Problem(
            .noSpace, "the upgrade needs \(bytes >> 20) MiB in `\(directory)`, but only \(free >> 20) MiB are free",
            hint: "free up disk space there")
    }

    static func remove(_ path: String) throws {
        if pathExists(path) { try FileManager.default.removeItem(atPath: path) }
    }

    /// Nil unless the path is a regular file.
    static func size(of path: String) -> Int64? {
        var status = stat()
        return lstat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG ? Int64(status.st_size) : nil
    }

    /// Fewer bytes only at the end of the file.
    static func bytes(of path: String, at offset: Int64, count: Int) throws -> [UInt8] {
        let file: Int32 = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw APIServerError.system("read", path, errno) }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: count)
        let read: Int = pread(file, &bytes, count, off_t(offset))
        guard read >= 0 else { throw APIServerError.system("read", path, errno) }
        bytes.removeLast(count - read)
        return bytes
    }

    static func write(_ data: Data, to path: String, at offset: Int64) throws {
        let file: Int32 = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw APIServerError.system("write", path, errno) }
        defer { close(file) }
        let written: Int = data.withUnsafeBytes { pwrite(file, $0.baseAddress, $0.count, off_t(offset)) }
        guard written == data.count else { throw APIServerError.system("write", path, written < 0 ? errno : ENOSPC) }
    }

    static func sha256(of path: String) throws -> String {
        var (hash, offset) = (SHA256(), Int64(0))
        while case let piece = try bytes(of: path, at: offset, count: 1 << 20), !piece.isEmpty {
            hash.update(data: piece)
            offset += Int64(piece.count)
        }
        return Hexadecimal.text(hash.finalize())
    }
}

/// Runs blocking work on a thread of its own.
func blocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
    try await Thread.value { Result { try work() } }.get()
}
