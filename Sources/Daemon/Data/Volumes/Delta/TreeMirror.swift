// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc
internal import Model

/// A copy of a directory on the same node. Each pass brings it up to date and reads only the files that have changed.
///
/// It compares bytes with the copy and keeps no block hashes, so its memory does not depend on the size of the files.
/// All calls block. `@unchecked Sendable`: its owner makes one call at a time.
package final class TreeMirror: @unchecked Sendable {
    package struct Pass: Codable, Sendable {
        /// False if nothing has changed since the previous pass. The copy then shows the directory at one instant.
        package var hasChanges: Bool
        /// How long the pass would have taken during a freeze.
        package var work: Duration
    }

    /// What the copy has under one name.
    private struct Known {
        /// A hash of the inode, type, link target and attributes. If it changes, the name is created again.
        var identity: Int
        /// A hash of the inode, ctime and size for which the copy is current; zero if there is none.
        var version: Int = 0
        var canClone: Bool = true
    }

    /// One directory of the source, and its copy.
    private struct Folder {
        var source: OpenFile
        var copy: OpenFile
        var path: [UInt8]
        var depth: Int
    }

    private static let depthMax: Int = 200
    private static let namesMax: Int = 1_000_000
    private static let linkedBytesMax: Int = 128 << 20
    private static let tooLarge: DeltaError = DeltaError(
        .volumeFailed,
        "the volume has more than \(namesMax) files or \(depthMax) levels of directories, "
            + "or \(linkedBytesMax >> 20) MiB of paths with hard links")
    private static let root: [UInt8] = Array("copy".utf8)

    private let source: String
    private let work: OpenFile
    /// By the hash of the path. An entry counts only while the copy has that name.
    private var known: [Int: Known] = [:]
    /// The first path of each file with several names, in the current pass.
    private var linked: [Inode: [UInt8]] = [:]
    private var linkedBytes: Int = 0
    /// The names in the directories that the pass is inside.
    private var listed: Int = 0
    private var reader: EntryReader = EntryReader()
    private let files: FileMirror
    private var changes: Int = 0
    private var writeback: Duration = .zero
    private var isFrozen: Bool = false

    /// The directory with the copy.
    package let path: String

    /// - Parameters:
    ///   - directory: an empty directory for the copy, preferably on the file system of `source`.
    ///   - bytes: the size of the source, so that a copy that cannot fit fails before it fills the disk.
    package init(of source: String, in directory: String, bytes: Int) throws {
        self.source = source
        work = try OpenFile(directory: directory)
        path = "\(directory)/\(String(decoding: Self.root, as: UTF8.self))"
        files = FileMirror(expectedBytes: bytes)
    }

    /// A pass that throws can be repeated.
    /// - Parameters:
    ///   - isFrozen: no app is writing, and time is short.
    ///   - check: throws to cancel the pass.
    @discardableResult
    package func update(isFrozen: Bool, check: @escaping () throws -> Void) throws -> Pass {
        let start: ContinuousClock.Instant = .now
        (self.isFrozen, files.check, changes, writeback) = (isFrozen, check, 0, .zero)
        defer { (linked, linkedBytes) = ([:], 0) }
        let top: Folder = Folder(source: try OpenFile(directory: source), copy: work, path: Array(".".utf8), depth: 0)
        try visit(Array(".".utf8), as: Self.root, in: top, isPresent: try work.status(of: Self.root.terminated) != nil)
        guard try top.source.status().inode == OpenFile(directory: source).status().inode else {
            throw DeltaError(.volumeFailed, "the volume was replaced during the copy")
        }
        return Pass(hasChanges: changes > 0, work: ContinuousClock.now - start - writeback)
    }

    private func visit(_ name: [UInt8], as copy: [UInt8], in folder: Folder, isPresent: Bool) throws {
        try files.check()
        let path: [UInt8] = folder.path + [UInt8(ascii: "/")] + copy
        let (key, text): (Int, [CChar]) = (Self.key(path), name.terminated)
        guard let status = try folder.source.status(of: text) else { return try noteVanished() }
        var entry: TreeEntry = TreeEntry(status)
        guard entry.type != S_IFSOCK else { return isPresent ? try remove(copy, key, in: folder) : () }
        var old: Known? = isPresent ? known[key] : nil
        let version: Int = Self.version(of: status)
        let isCurrent: Bool = version != 0 && old?.version == version
        if entry.type != S_IFDIR, status.raw.st_nlink > 1 {
            if let first = linked[status.inode] { return try link(copy, key, to: first, in: folder) }
            linkedBytes += path.count
            guard linkedBytes <= Self.linkedBytesMax else { throw Self.tooLarge }
            if isCurrent { linked[status.inode] = path }
        }
        if isCurrent, entry.type != S_IFDIR { return }

        try reader.complete(&entry, of: text, in: folder.source)
        let identity: Int = Self.identity(of: entry, status.inode)
        if old?.identity != identity {
            if isPresent { try remove(copy, key, in: folder) }
            try create(entry, copy, in: folder)
            old = nil
        }
        // The entry has no version until the copy is complete, because the pass can end at any moment.
        var new: Known = Known(identity: identity, canClone: old?.canClone ?? true)
        known[key] = new
        let before: Int = changes
        if !isCurrent || old == nil { changes += 1 }
        new.version = version
        if entry.type == S_IFDIR {
            guard let inner = try folder.source.open(name, O_RDONLY | O_DIRECTORY) else { return try noteVanished() }
            let target: OpenFile = try open(copy, O_RDONLY | O_DIRECTORY, in: folder)
            try visitChildren(of: Folder(source: inner, copy: target, path: path, depth: folder.depth + 1))
        } else if entry.type == S_IFREG {
            guard let file = try folder.source.openRegular(name, status.inode) else { return try noteVanished() }
            if !tracksWrites(to: file, version: version) { new.version = 0 }
            new.canClone = try files.update(try open(copy, O_RDWR, in: folder), from: file, mayClone: new.canClone)
        }
        if changes > before || entry.type == S_IFDIR {
            try TreeBuilder.setMetadata(entry, of: copy.terminated, in: folder.copy)
        }
        if entry.type != S_IFDIR, status.raw.st_nlink > 1 { linked[status.inode] = path }
        known[key] = new
    }

    private func visitChildren(of folder: Folder) throws {
        let listing = try folder.source.names(countMax: Self.namesMax - listed)
        listed += listing.count
        defer { listed -= listing.count }
        guard listed < Self.namesMax else { throw Self.tooLarge }
        // A directory that is changing can list a name twice.
        let names: Set<[UInt8]> = Set(listing)
        let present: Set<[UInt8]> = Set(try folder.copy.names())
        for name in present where !names.contains(name) {
            try remove(name, Self.key(folder.path + [UInt8(ascii: "/")] + name), in: folder)
        }
        // In the same order each time, so that the same name of a file with hard links comes first.
        for name in names.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            try visit(name, as: name, in: folder, isPresent: present.contains(name))
        }
    }

    /// Writes to a mapped page that is already dirty leave the ctime as it is, so it counts only after a writeback.
    private func tracksWrites(to file: OpenFile, version: Int) -> Bool {
        guard !isFrozen, version != 0 else { return false }
        let start: ContinuousClock.Instant = .now
        defer { writeback += ContinuousClock.now - start }
        return withExtendedLifetime(file) { hm_track_writes(file.raw) == 0 }
    }

    /// The next pass removes or replaces the copy of a name that has disappeared.
    private func noteVanished() throws {
        guard !isFrozen else {
            throw DeltaError(.volumeFailed, "a process outside the volume's containers is changing its files")
        }
        changes += 1
    }

    // MARK: - Names in the copy

    private func create(_ entry: TreeEntry, _ name: [UInt8], in folder: Folder) throws {
        guard folder.depth <= Self.depthMax, known.count < Self.namesMax else { throw Self.tooLarge }
        let (parent, text): (Int32, [CChar]) = (folder.copy.raw, name.terminated)
        let result: Int32 =
            switch entry.type {
            case S_IFDIR: mkdirat(parent, text, 0o700)
            // The target is empty if the link has just been replaced. The next pass corrects that.
            case S_IFLNK: symlinkat((entry.linkTarget.isEmpty ? Self.root : entry.linkTarget).terminated, parent, text)
            default: mknodat(parent, text, entry.type | 0o600, entry.numbers.device)
            }
        try checked(result, "create a file in the copy")
        guard entry.type != S_IFLNK else { return }
        // An empty value removes an ACL that was inherited from the directory. This fails where there are no ACLs.
        _ = hm_set_attribute(parent, text, "system.posix_acl_access", nil, 0)
        if entry.type == S_IFDIR { _ = hm_set_attribute(parent, text, "system.posix_acl_default", nil, 0) }
    }

    private func link(_ name: [UInt8], _ key: Int, to first: [UInt8], in folder: Folder) throws {
        known[key] = nil
        let wanted: Inode? = try work.status(of: first.terminated)?.inode
        guard try folder.copy.status(of: name.terminated)?.inode != wanted else { return }
        try remove(name, key, in: folder)
        try checked(linkat(work.raw, first.terminated, folder.copy.raw, name.terminated, 0), "link a file in the copy")
    }

    private func remove(_ name: [UInt8], _ key: Int, in folder: Folder) throws {
        known[key] = nil
        changes += 1
        try folder.copy.remove(name)
    }

    private func open(_ name: [UInt8], _ flags: Int32, in folder: Folder) throws -> OpenFile {
        guard let file = try folder.copy.open(name, flags) else {
            throw DeltaError(.volumeFailed, "a file has disappeared from the copy")
        }
        return file
    }

    // MARK: - Hashes

    private static func key(_ path: [UInt8]) -> Int {
        var hasher: Hasher = Hasher()
        path.withUnsafeBytes { hasher.combine(bytes: $0) }
        return hasher.finalize()
    }

    private static func version(of status: FileStatus) -> Int {
        let stamp: Int = status.settledStamp
        return stamp == 0 ? 0 : [status.inode.hashValue, stamp, status.size].hashValue
    }

    private static func identity(of entry: TreeEntry, _ inode: Inode) -> Int {
        let numbers: [Int] = [inode.hashValue, Int(entry.type), Int(truncatingIfNeeded: entry.numbers.device)]
        return (numbers + [key(entry.linkTarget), key(entry.attributes)]).hashValue
    }
}
