// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc
internal import Model
internal import Programs
internal import Synchronization

/// A directory, or one file, as it was at one instant. Names and metadata are in memory, and `KeptFile` has the contents.
///
/// Each pass brings it up to date, and examines only what has changed. All calls block, and its owner makes one at a time.
package final class TreeSnapshot {
    package struct Pass: Codable, Sendable {
        /// False if nothing has changed since the previous pass. The snapshot is then of one instant.
        package var hasChanges: Bool = false
        /// A file has changed during the freeze, so a program that is not frozen writes to it.
        package var isDisturbed: Bool = false
        /// How long the pass would have taken during a freeze.
        package var work: Duration = .zero
        /// The numbers of names, and the size of all files.
        package var regularFiles: Int = 0
        package var directories: Int = 0
        package var bytes: Int64 = 0
        /// If a file's ctime is earlier than this, every later write changes it.
        package var settledBefore: Int = 0
    }

    /// One name. `@unchecked Sendable`: it does not change once the snapshot is mounted.
    final class Node: @unchecked Sendable {
        let name: [CChar]
        unowned let parent: Node?
        var status: FileStatus = FileStatus(raw: stat())
        var entry: TreeEntry = TreeEntry(FileStatus(raw: stat()))
        /// The entry and the names of the children are current while the inode has this ctime.
        var stamp: Int = 0
        /// Sorted by name.
        var children: [Node] = []
        var content: KeptFile?

        init(_ name: [CChar], in parent: Node?) { (self.name, self.parent) = (name, parent) }

        var nameBytes: [UInt8] { name.dropLast().map(UInt8.init(bitPattern:)) }
        var path: [UInt8] { (parent.map { $0.path + "/".utf8 } ?? []) + nameBytes }
    }

    private static let depthMax: Int = 1_000
    /// A larger file is guarded in spite of the baseline, because it costs more to lose than to open.
    private static let unguardedBytesMax: Int = 4 << 20
    /// Each open file pins about 2 KiB of the kernel's memory. Further files at rest are only watched.
    private static let openMax: Int = sysconf(Int32(_SC_PHYS_PAGES)) * Int(getpagesize()) / 16_384

    private let parent: OpenFile
    private let root: Node
    private let scratch: OpenFile
    private let busy: Set<UInt>
    private let baseline: Int
    /// Nil on a node without FUSE or fanotify, such as a system container. All files are copied there.
    private let writes: WriteGuard?
    private var files: [Inode: KeptFile] = [:]
    private let batchMax: Int
    /// The files that this process has open.
    private var batch: [(KeptFile, OpenFile)] = []
    private var opened: Int = 0
    private var reader: EntryReader = EntryReader()
    private var hasAttributes: Bool = false
    private var pass: Pass = Pass()
    private var frozenAt: Int?
    private var check: () throws -> Void = {}

    /// - Parameters:
    ///   - directory: for the copies, preferably on the file system of `source`.
    ///   - busy: the inode numbers of files to copy even if no program has them open.
    ///   - baseline: the `settledBefore` of a snapshot whose files the reader has. It will not read the older ones.
    ///   - descriptors: how many files this process may keep open for it.
    ///   - copiesAll: does without FUSE and fanotify, even if the node has them.
    package init(
        of source: String, in directory: String, busy: Set<UInt> = [], baseline: Int = 0, descriptors: Int,
        copiesAll: Bool = false
    ) throws {
        guard let resolved = realPath(source) else { throw DeltaError("open `\(source)`", number: errno) }
        let parts: [Substring] = resolved.split(separator: "/")
        parent = try OpenFile(directory: "/\(parts.dropLast().joined(separator: "/"))")
        root = Node(Array((parts.last ?? ".").utf8).terminated, in: nil)
        (scratch, self.busy, batchMax) = (try OpenFile(directory: directory), busy, descriptors)
        writes = !copiesAll && SnapshotMount.isAvailable ? try? WriteGuard() : nil
        self.baseline = writes != nil && baseline < FileStatus.now ? baseline : 0
    }

    deinit { writes?.stop() }

    /// A pass that throws can be repeated.
    /// - Parameters:
    ///   - isFrozen: no app is writing, and time is short.
    ///   - check: throws to cancel the pass.
    @discardableResult
    package func update(isFrozen: Bool, check: @escaping () throws -> Void) throws -> Pass {
        let start: ContinuousClock.Instant = .now
        (pass, frozenAt, self.check) = (Pass(), isFrozen ? FileStatus.now : nil, check)
        if hm_is_in_memory(parent.raw) == 0 { pass.settledBefore = FileStatus.now - FileStatus.settleNanoseconds }
        guard try visit(root, in: parent, depth: 0) else { throw DeltaError(.volumeFailed, "its files are gone") }
        pass.work += ContinuousClock.now - start
        return pass
    }

    /// Call it after the last pass.
    package func mount() throws -> SnapshotMount {
        guard let writes else { return SnapshotMount(try arrangeCopies()) }
        return try SnapshotMount(
            root, writes, hasAttributes: hasAttributes, trustsTimes: hm_is_in_memory(parent.raw) == 0)
    }

    /// Gives the copies their names and metadata, in a real directory.
    private func arrangeCopies() throws -> OpenFile {
        var entries: [[UInt8]: TreeEntry] = [Array(".".utf8): TreeEntry(try scratch.status())]
        func add(_ node: Node, at path: [UInt8]) {
            entries[path] = node.entry
            entries[path]?.numbers.object = node.content?.number ?? 0
            for child in node.children { add(child, at: path + "/".utf8 + child.nameBytes) }
        }
        add(root, at: Array("./\(SnapshotMount.entry)".utf8))
        let tree: OpenFile = try scratch.ensureDirectory("tree")
        try TreeBuilder.build(entries, objects: scratch, in: tree)
        // Readers would take the first names for hard links.
        for file in files.values { try scratch.remove("\(file.number)") }
        return tree
    }

    /// - Returns: false if the name is gone, or is a socket.
    private func visit(_ node: Node, in directory: OpenFile, depth: Int) throws -> Bool {
        try check()
        guard let status = try directory.status(of: node.name) else { return noteVanished() }
        guard status.raw.st_mode & S_IFMT != S_IFSOCK else { return false }
        if let frozenAt, status.stamp > frozenAt, status.stamp <= FileStatus.now { pass.isDisturbed = true }
        let isCurrent: Bool = node.stamp == status.stamp && node.status.inode == status.inode
        var stamp: Int = node.stamp
        if !isCurrent {
            // The node has no stamp until it is complete, because the pass can end at any moment.
            (stamp, node.stamp, node.entry, pass.hasChanges) = (status.settledStamp, 0, TreeEntry(status), true)
            try reader.complete(&node.entry, of: node.name, in: directory)
            hasAttributes = hasAttributes || !node.entry.attributes.isEmpty
        }
        node.status = status
        if !status.isRegular { node.content = nil }
        if node.entry.type != S_IFDIR { node.children = [] }
        if node.entry.type == S_IFDIR {
            guard let inner = try directory.open(node.nameBytes, O_RDONLY | O_DIRECTORY) else {
                return noteVanished()
            }
            if !isCurrent { try list(node, inner) }
            guard depth < Self.depthMax else {
                throw DeltaError(.volumeFailed, "it has more than \(Self.depthMax) levels of directories")
            }
            node.children = try node.children.filter { try visit($0, in: inner, depth: depth + 1) }
            pass.directories += 1
        } else if status.isRegular {
            if !isCurrent || node.content?.isCurrent(status) != true {
                guard try examine(node, in: directory) else { return noteVanished() }
            }
            if node.content?.hasStamp != true { pass.settledBefore = min(pass.settledBefore, status.stamp) }
            pass.regularFiles += 1
            pass.bytes += Int64(status.size)
        }
        node.stamp = stamp
        return true
    }

    private func list(_ node: Node, _ directory: OpenFile) throws {
        let known: [[CChar]: Node] = Dictionary(node.children.map { ($0.name, $0) }) { first, _ in first }
        // A directory that is changing can list a name twice.
        let names: [[CChar]] = Set(try directory.names()).map(\.terminated).sorted { strcmp($0, $1) < 0 }
        node.children = names.map { known[$0] ?? Node($0, in: node) }
    }

    private func examine(_ node: Node, in directory: OpenFile) throws -> Bool {
        let status: FileStatus = node.status
        let known: KeptFile? = files[status.inode]
        node.content = known
        if known?.isCurrent(status) == true { return true }
        pass.hasChanges = true
        if known == nil, status.stamp < baseline, status.size <= Self.unguardedBytesMax {
            let content: KeptFile = KeptFile(
                status, number: files.count, at: .path(node.path, below: parent), scratch: scratch)
            content.watch()
            (files[status.inode], node.content) = (content, content)
            return true
        }
        guard let file = try directory.openRegular(node.nameBytes, status.inode) else { return false }
        let content: KeptFile = known ?? KeptFile(status, number: files.count, at: .open(file), scratch: scratch)
        files[status.inode] = content
        writes?.files.withLock { $0[status.inode] = content }
        node.content = content
        pass.work -= try content.examine(
            file, status, with: writes, isBusy: busy.contains(status.inode.number), isFrozen: frozenAt != nil,
            check: check)
        if frozenAt != nil, try file.status().stamp != status.stamp { pass.isDisturbed = true }
        opened += 1
        let isSurplus: Bool = opened > Self.openMax && known == nil && content.isAtRest
        if isSurplus { try content.release(writes) }
        if isSurplus || writes == nil {
            content.move(file, to: .path(node.path, below: parent))
        } else {
            batch.append((content, file))
        }
        if batch.count >= batchMax { try handOverBatch() }
        return true
    }

    private func handOverBatch() throws {
        let raw: Int32 = hm_hold_files()
        guard raw >= 0 else { throw DeltaError("start a process that keeps files open", number: -raw) }
        let holder: OpenFile = OpenFile(owning: raw)
        for (content, file) in batch { content.move(file, to: .held(by: holder, number: file.raw)) }
        batch = []
    }

    /// Its directory has changed too, so the next pass lists that again.
    private func noteVanished() -> Bool {
        (pass.hasChanges, pass.isDisturbed) = (true, pass.isDisturbed || frozenAt != nil)
        return false
    }
}
