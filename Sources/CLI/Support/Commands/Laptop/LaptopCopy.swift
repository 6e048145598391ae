// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Archive
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs

/// The node's copy of some files of a laptop's directory. It is kept, so that only changed files travel, and is never mounted.
struct LaptopCopy: Sendable {
    /// A copy that no command has used for this long is deleted.
    private static let keptSeconds: Double = 30 * 86_400

    let directory: String
    private let source: String
    private let laptop: Laptop
    private var record: URL { URL(filePath: "\(directory).json") }

    /// Locks the copy until this process ends.
    /// - Parameter key: tells apart the copies of different laptops, directories and rules.
    init(of source: String, key: String, _ laptop: Laptop) throws {
        let home: String = getpwuid(getuid()).map { String(cString: $0.pointee.pw_dir) } ?? ""
        let parent: String = "\(home)/.cache/hivemind/launcher"
        (self.source, self.laptop) = (source, laptop)
        directory = "\(parent)/\(String(StableHash.of(key.utf8), radix: 36))"
        try createDirectories(directory)
        chmod(parent, 0o700)
        guard FileLock.acquire(open(directory, O_RDONLY | O_CLOEXEC), within: .seconds(1_800)) else {
            throw CLIError(.timeout, "another command still uses the files of `\(source)`", hint: "try again")
        }
        utimes(directory, nil)
        for name in try FileManager.default.contentsOfDirectory(atPath: parent) where !name.hasSuffix(".json") {
            var info: stat = stat()
            guard stat("\(parent)/\(name)", &info) == 0, Double(time(nil) - info.st_mtim.tv_sec) > Self.keptSeconds
            else { continue }
            unlink("\(parent)/\(name).json")
            removeIfPossible("\(parent)/\(name)")
        }
    }

    /// - Parameter wanted: the stamp of each entry, by its relative path.
    func update(to wanted: [String: String]) throws {
        let names: [String] = try FileManager.default.contentsOfDirectory(atPath: directory)
        let known: [String: String] =
            names.isEmpty ? [:] : (try? JSON.decodeExact([String: String].self, from: Data(contentsOf: record))) ?? [:]
        guard known != wanted else { return }
        // Without its record, nothing of the copy can be trusted.
        let stale: [String] = known.isEmpty ? names : known.keys.filter { known[$0] != wanted[$0] }
        let needed: [String] = wanted.keys.filter { known[$0] != wanted[$0] }.sorted()
        // An interrupted transfer may leave any of these behind.
        let pending: [String: String] = known.merging((stale + needed).map { ($0, "") }) { $1 }
        try JSON.encodeExact(pending).write(to: record, options: .atomic)
        for path in stale.sorted() { removeIfPossible("\(directory)/\(path)") }
        let (connection, root): (Int32, Int32) = (
            try laptop.open("pack", [source] + needed), open(directory, O_RDONLY | O_CLOEXEC)
        )
        defer { for descriptor in [connection, root] { close(descriptor) } }
        let _: Bool = try Laptop.answer(on: connection)
        do { try TarReader.read(to: "/", of: root, TarReader.Options(), socket: connection) } catch {
            throw CLIError(.general, "cannot copy the files of `\(source)`: \(error.message)", hint: "try again")
        }
        // A backdated file would make BuildKit fetch all files again.
        for path in needed { utimensat(root, path, nil, AT_SYMLINK_NOFOLLOW) }
        try JSON.encodeExact(wanted).write(to: record, options: .atomic)
    }
}
