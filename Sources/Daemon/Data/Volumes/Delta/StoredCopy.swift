// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc

/// One volume on its standby: a manifest of its names, and a file for each object.
///
/// New objects are written directly. Changes to the current version go to a journal, which is applied after the commit.
final class StoredCopy {
    private static let journalPrefix: String = "journal-"
    /// Above this number of files, one sync of the file system is faster.
    private static let singleSyncsMax: Int = 64

    let directory: OpenFile
    let objects: OpenFile
    private(set) var base: CopyState
    private(set) var journalBytes: Int = 0
    private var next: CopyState?
    private var journal: OpenFile?
    private var buffer: ByteWriter = ByteWriter()
    private var written: Set<Int> = []
    private var current: (object: Int, file: OpenFile)?

    init(_ base: CopyState, in store: CopyStore) throws {
        directory = try store.directory(.copies, base.id)
        objects = try directory.ensureDirectory("objects")
        self.base = base
    }

    /// Opens a copy at the version that the ledger names.
    convenience init(_ id: String, in store: CopyStore) throws {
        try self.init(try store.state(of: id) ?? CopyState(id: id), in: store)
        if try !journals().isEmpty { try ManifestJob(step: .applyJournal, base: base, store: store.path).perform() }
        if try directory.open("manifest") == nil {
            try store.forget(id)
            base = CopyState(id: id)
        }
        if base == CopyState(id: id) {
            // After a failover, the objects that are left are the files of a live volume. They must not be reused.
            try directory.remove("manifest")
            try objects.removeAll()
        }
    }

    /// Applies the journal of a committed version, and discards an incomplete version.
    func applyJournal() throws {
        var entries: [[UInt8]: TreeEntry] = try manifest()
        if let file = try directory.open(Self.journalPrefix + base.name) {
            try ByteReader.replay(file) { try apply($0, to: &entries) }
            try syncObjects()
            var writer: ByteWriter = ByteWriter()
            for (path, entry) in entries { writer.put(record: .entry(path: path, entry)) }
            try directory.replace("manifest", with: writer.bytes)
        }
        let used: Set<Int> = Set(entries.values.map(\.numbers.object))
        for name in try objects.names() where !used.contains(Int(String(decoding: name, as: UTF8.self)) ?? -1) {
            try objects.remove(name)
        }
        try objects.sync()
        for name in try journals() { try directory.remove(name) }
        try directory.sync()
    }

    private func journals() throws -> [[UInt8]] {
        try directory.names().filter { $0.starts(with: Self.journalPrefix.utf8) }
    }

    func manifest() throws -> [[UInt8]: TreeEntry] {
        var entries: [[UInt8]: TreeEntry] = [:]
        if let file = try directory.open("manifest") { try ByteReader.replay(file) { try apply($0, to: &entries) } }
        return entries
    }

    func receive(_ record: DeltaRecord, version: String) throws {
        if journal == nil {
            for name in ["tree", "tree.new"] { try directory.remove(name) }
            // Its presence also marks that there may be objects to discard.
            journal = try directory.create(Self.journalPrefix + version)
            try directory.sync()
            next = CopyState(id: base.id, name: version, nextObject: base.nextObject)
        }
        if let object = record.object, object >= base.nextObject {
            if object >= next?.nextObject ?? 0 { next?.nextObject = object + 1 }
            return try write(record)
        }
        buffer.put(record: record)
        if buffer.bytes.count >= DeltaWriter.chunkBytes { try flush() }
    }

    /// Makes the received version durable. Nil if nothing has changed.
    func seal() throws -> CopyState? {
        guard let journal else { return nil }
        try flush()
        try journal.sync()
        try syncObjects()
        return next
    }

    private func flush() throws {
        try journal?.write(buffer.bytes[...], at: journalBytes)
        journalBytes += buffer.bytes.count
        buffer.bytes.removeAll(keepingCapacity: true)
    }

    private func apply(_ record: DeltaRecord, to entries: inout [[UInt8]: TreeEntry]) throws {
        switch record {
        case .reset: entries = [:]
        case .entry(let path, let entry): entries[path] = entry
        case .remove(let path): entries[path] = nil
        default: try write(record)
        }
    }

    private func write(_ record: DeltaRecord) throws {
        guard let object = record.object else { throw DeltaError.damaged }
        let file: OpenFile = try (current?.object == object ? current?.file : nil) ?? objects.create("\(object)", 0)
        current = (object, file)
        if written.count <= Self.singleSyncsMax { written.insert(object) }
        switch record {
        case .resize(_, let size): try checked(ftruncate(file.raw, size), "resize a file")
        case .data(_, let offset, let bytes): try file.write(bytes, at: offset)
        case .hole(_, let offset):
            guard hm_punch_hole(file.raw, Int64(offset), Int64(DeltaRecord.blockBytes)) != 0 else { return }
            let count: Int = min(DeltaRecord.blockBytes, max(0, try file.status().size - offset))
            try file.write(ArraySlice(repeating: 0, count: count), at: offset)
        default: break
        }
    }

    private func syncObjects() throws {
        defer { (written, current) = ([], nil) }
        guard written.count <= Self.singleSyncsMax else { return try objects.syncFileSystem() }
        for object in written { try objects.open("\(object)")?.sync() }
        try objects.sync()
    }
}
