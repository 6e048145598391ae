// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Synchronization

/// The version of one volume that a standby has.
package struct CopyState: Hashable, Codable, Sendable {
    package var id: String
    package var name: String = "none"
    /// This version uses no object from this number on.
    var nextObject: Int = 1
}

/// The directory with a node's standby copies, and with the indexes of the volumes that it sends.
///
/// The file `ledger` names the current version of each copy, so replacing it commits several volumes in one step.
/// All calls block. Calls for the same copy must not overlap.
package final class CopyStore: Sendable {
    package enum Part: String, Sendable { case copies, indexes }

    package let path: String
    private let lock: Mutex<Void> = Mutex(())

    /// - Parameter path: on the file system of the volumes. It is created at first use.
    package init(path: String) { self.path = path }

    package var exists: Bool { access(path, F_OK) == 0 }

    package func create() throws {
        guard !exists else { return }
        let parent: String = String(path[..<(path.lastIndex(of: "/") ?? path.endIndex)])
        if mkdir(parent, 0o700) != 0, errno != EEXIST { try checked(-1, "create `\(parent)`") }
        _ = try OpenFile(directory: parent).ensureDirectory(String(path.dropFirst(parent.count + 1)))
    }

    func directory(_ part: Part, _ id: String) throws -> OpenFile {
        try create()
        return try OpenFile(directory: path).ensureDirectory(part.rawValue).ensureDirectory(id)
    }

    package func ids(_ part: Part) throws -> [String] {
        guard exists else { return [] }
        return try OpenFile(directory: path).open(part.rawValue)?.names().map { String(decoding: $0, as: UTF8.self) }
            ?? []
    }

    /// Nil if there is no complete copy.
    package func state(of id: String) throws -> CopyState? { try ledger().first { $0.id == id } }

    private func ledger() throws -> [CopyState] {
        guard exists, let file = try OpenFile(directory: path).open("ledger") else { return [] }
        return try JSON.decode([CopyState].self, from: Data(try file.contents()))
    }

    func commit(_ states: [CopyState], dropping id: String? = nil) throws {
        try lock.withLock { _ in
            let old: [CopyState] = try ledger()
            let new: [CopyState] = old.filter { one in one.id != id && !states.contains { $0.id == one.id } } + states
            if new != old { try OpenFile(directory: path).replace("ledger", with: Array(try JSON.encode(new))) }
        }
    }

    /// Marks a copy as gone. `delete` frees its space.
    package func forget(_ id: String) throws { try commit([], dropping: id) }

    package func delete(_ part: Part, _ id: String) throws {
        // On a full disk the ledger can be written only afterwards. A copy without a manifest is not used.
        let folder: OpenFile = try directory(part, id)
        try folder.remove("manifest")
        try folder.removeAll()
        if part == .copies { try forget(id) }
        try OpenFile(directory: path).open(part.rawValue)?.remove(id)
    }

    /// Builds the directory tree of a copy from hard links to its objects.
    package func prepareTree(of id: String) throws {
        let copy: StoredCopy = try StoredCopy(id, in: self)
        guard try state(of: id) != nil else { throw DeltaError.damaged }
        for name in ["tree", "tree.new"] { try copy.directory.remove(name) }
        try ManifestJob(step: .buildTree, base: copy.base, store: path).perform()
        try copy.directory.syncFileSystem()
        try checked(renameat(copy.directory.raw, "tree.new", copy.directory.raw, "tree"), "rename a directory")
    }

    /// Puts the tree in the place of an empty directory.
    /// - Returns: false if the volume had never been used, so that it should still get the files of the app's image.
    package func moveTree(of id: String, to target: String) throws -> Bool {
        let folder: OpenFile = try directory(.copies, id)
        if try folder.open("tree") == nil { try prepareTree(of: id) }
        try checked(rename("\(path)/\(Part.copies.rawValue)/\(id)/tree", target), "move the copy to `\(target)`")
        let root: OpenFile = try OpenFile(directory: target)
        let status: FileStatus = try root.status()
        return try !root.names(countMax: 1).isEmpty || status.raw.st_uid != getuid()
            || status.raw.st_mode & 0o7777 != 0o755
    }
}
