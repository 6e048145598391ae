// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc
internal import Model

/// Compares one volume with its index and writes the differences. The index always describes the bytes that were
/// written, so a pass over changing files is corrected by the next pass.
final class VolumeDiff {
    private static let cloneBytesMin: Int = 1 << 20
    private static let clonesMax: Int = 256
    private static let zeros: [UInt8] = [UInt8](repeating: 0, count: DeltaRecord.blockBytes)
    /// SEEK_DATA, which Swift does not see.
    private static let seekData: Int32 = 3

    let work: OpenFile
    private(set) var hasChanges: Bool = false
    private(set) var clones: [(object: Int, file: OpenFile)] = []
    var check: () throws -> Void = {}
    private let path: String
    private let position: Int
    private let base: CopyState
    private let writer: DeltaWriter
    private var index: SourceIndex
    private var nextObject: Int
    private var hasRead: Bool = false
    private var canClone: Bool = true

    init(path: String, position: Int, base: CopyState, work: OpenFile, writer: DeltaWriter) throws {
        (self.path, self.position, self.base, self.work, self.writer) = (path, position, base, work, writer)
        nextObject = base.nextObject
        for name in try work.names() where name != Array(base.name.utf8) { try work.remove(name) }
        // Without a readable index, everything is sent again.
        index = try work.open(base.name).flatMap { try? SourceIndex(decoding: $0.contents()) } ?? SourceIndex()
    }

    /// - Parameter isFrozen: no app is writing, and time is short.
    func pass(isFrozen: Bool) throws {
        clones = []
        try writer.add(.volume(position))
        if index.names.isEmpty { try add(.reset) }
        let root: OpenFile = try OpenFile(directory: path)
        let items: [TreeScan.Item] = try TreeScan(root, known: index.names, check: check).items
        var objects: [Inode: Int] = assignObjects(items)
        let used: Set<Int> = Set(objects.values)
        index.objects = index.objects.filter { used.contains($0.key) }
        var cursor: PathCursor = PathCursor(root)
        var done: Set<Int> = []
        var names: [[UInt8]: SourceIndex.Name] = Dictionary(minimumCapacity: items.count)
        for var item in items {
            if item.name.entry.type == S_IFREG {
                guard let object = objects[item.name.inode] else { continue }
                if done.insert(object).inserted, try !update(object, item, &cursor, isFrozen: isFrozen) {
                    guard !isFrozen else {
                        throw DeltaError(
                            .volumeFailed, "a process outside the volume's containers is changing its files")
                    }
                    objects[item.name.inode] = nil
                    continue
                }
                item.name.entry.numbers.object = object
            }
            // A directory that is changing can list a name twice.
            let old: SourceIndex.Name? = names.updateValue(item.name, forKey: item.path) ?? index.names[item.path]
            if old?.entry != item.name.entry { try add(.entry(path: item.path, item.name.entry)) }
        }
        for path in index.names.keys where names[path] == nil { try add(.remove(path: path)) }
        guard try root.status().inode == OpenFile(directory: path).status().inode else {
            throw DeltaError(.volumeFailed, "the volume was replaced during the copy")
        }
        index.names = names
    }

    /// Sends the changes of the files that were cloned during the freeze, and stores the index.
    func finish(as name: String) throws {
        try writer.add(.volume(position))
        for clone in clones { try compare(clone.object, clone.file) }
        if hasChanges || hasRead { try work.replace(hasChanges ? name : base.name, with: index.encoded) }
    }

    private func add(_ record: DeltaRecord) throws {
        hasChanges = true
        try writer.add(record)
    }

    /// A file keeps its object when it is renamed, and inherits the object of a file that it replaces.
    private func assignObjects(_ items: [TreeScan.Item]) -> [Inode: Int] {
        let files: [TreeScan.Item] = items.filter { $0.name.entry.type == S_IFREG }
        let present: Set<Inode> = Set(files.map(\.name.inode))
        var objects: [Inode: Int] = [:]
        var free: Set<Int> = []
        for (object, content) in index.objects {
            if present.contains(content.inode) { objects[content.inode] = object } else { free.insert(object) }
        }
        for file in files where objects[file.name.inode] == nil {
            let inherited: Int? = index.names[file.path].flatMap { free.remove($0.entry.numbers.object) }
            objects[file.name.inode] = inherited ?? nextObject
            if inherited == nil { nextObject += 1 }
        }
        return objects
    }

    /// - Returns: false if the file was deleted or replaced after the scan.
    private func update(_ object: Int, _ item: TreeScan.Item, _ cursor: inout PathCursor, isFrozen: Bool) throws -> Bool
    {
        var content: SourceIndex.Content = index.objects[object] ?? SourceIndex.Content(inode: item.name.inode)
        if content.stamp != 0,
            (content.inode, content.stamp, content.size) == (item.name.inode, item.name.stamp, item.size)
        {
            return true
        }
        try check()
        guard let (parent, name) = try cursor.parent(of: item.path),
            let file = try parent.openRegular(name, item.name.inode)
        else { return false }
        let status: FileStatus = try file.status()
        // Writes to a mapped page that is already dirty leave the stamp as it is, so it counts only after a writeback.
        let stamp: Int = isFrozen ? 0 : status.settledStamp
        (content.inode, content.stamp) = (status.inode, stamp != 0 && hm_track_writes(file.raw) == 0 ? stamp : 0)
        index.objects[object] = content
        hasRead = true
        if isFrozen, canClone, status.size >= Self.cloneBytesMin, clones.count < Self.clonesMax {
            let clone: OpenFile = try work.createTemporary()
            canClone = withExtendedLifetime((file, clone)) { hm_clone_file(file.raw, clone.raw) == 0 }
            if canClone {
                clones.append((object, clone))
                return true
            }
        }
        try compare(object, file)
        return true
    }

    private func compare(_ object: Int, _ file: OpenFile) throws {
        let size: Int = try file.status().size
        if size != index.objects[object]?.size { try add(.resize(object: object, size: size)) }
        var old: ArraySlice<SourceIndex.Block> = (index.objects[object]?.blocks ?? [])[...]
        func clear(before end: Int) throws {
            while let block = old.first, block.offset < end {
                try add(.hole(object: object, offset: block.offset))
                old.removeFirst()
            }
        }
        var blocks: [SourceIndex.Block] = []
        var offset: Int = 0
        var mayBeHole: Bool = true
        while offset < size {
            try check()
            if mayBeHole {
                let next: Int = lseek(file.raw, offset, Self.seekData)
                if next < 0 && errno == ENXIO || next >= size { break }
                offset = max(offset, next - next % DeltaRecord.blockBytes)
            }
            let count: Int = min(DeltaRecord.blockBytes, size - offset)
            var bytes: [UInt8] = try file.read(count, at: offset)
            if bytes.count < count { bytes += Self.zeros[bytes.count..<count] }
            mayBeHole = memcmp(bytes, Self.zeros, count) == 0
            if !mayBeHole {
                let block: SourceIndex.Block = try index.block(bytes, at: offset)
                try clear(before: offset)
                if old.first != block { try add(.data(object: object, offset: offset, bytes[...])) }
                if old.first?.offset == offset { old.removeFirst() }
                blocks.append(block)
            }
            offset += count
        }
        try clear(before: size)
        index.objects[object]?.size = size
        index.objects[object]?.blocks = blocks
    }
}
