// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc

// Resolves the destination and the path of each member, and keeps them inside the root.
extension TarReader {
    /// - Returns: the directory that is copied into, what the first member is called there, and, when the directory lacks,
    ///   the one to make it in.
    static func resolve(
        _ path: String, _ root: Int32, _ options: Options
    ) throws(ArchiveError) -> (directory: FilePath, name: FilePath?, above: FilePath?) {
        let there = hm_open_in_root(root, path, O_RDONLY | O_DIRECTORY, 0)
        if there >= 0 {
            close(there)
            return (FilePath(path), nil, nil)
        }
        guard there == -ENOENT || there == -ENOTDIR, !FilePath(path).isDirectory else {
            throw .system("copy to", path, -there)
        }
        var parts = FilePath(path).parts
        guard let name = parts.popLast() else { throw .system("copy to", path, -there) }
        let above = FilePath("") / FilePath(joining: parts)
        let parent = hm_open_in_root(root, above.c, O_RDONLY | O_DIRECTORY, 0)
        guard parent >= 0 else { throw .system("copy to", above.text, -parent) }
        close(parent)
        return options.isContent ? (FilePath(path), nil, above) : (above, name, nil)
    }

    /// Makes a directory, or finds it made by somebody else meanwhile. Whatever the umask takes away, others may look into
    /// it: a program in the container that is not root.
    /// - Parameter path: of it, in `root`; its last name is made in `parent`.
    /// - Returns: the directory.
    static func makeDirectory(
        _ path: FilePath, in parent: Int32, _ root: Int32
    ) throws(ArchiveError) -> Int32 {
        let name = path.parts.last ?? FilePath(".")
        let isNew = mkdirat(parent, name.c, 0o755) == 0
        guard isNew || errno == EEXIST else { throw .system("create", path.text) }
        let made = path.open(in: root, O_RDONLY | O_DIRECTORY)
        guard made >= 0 else { throw .system("copy to", path.text, -made) }
        // Some file systems keep no modes.
        if isNew { _ = fchmod(made, 0o755) }
        return made
    }

    /// Below `directory`, without `.`; refuses what leads upwards.
    mutating func target(_ path: FilePath) throws(ArchiveError) -> FilePath {
        var parts = path.parts
        let isAbsolute: Bool = options.isStrict && path.bytes.first == UInt8(ascii: "/")
        guard !parts.contains(FilePath("..")), !path.bytes.contains(0), !isAbsolute else {
            throw ArchiveError("the tar stream contains a path outside the target directory: `\(path.text)`")
        }
        guard parts.count <= Self.depthMax else {
            throw ArchiveError("the tar stream contains a path that is more than \(Self.depthMax) directories deep")
        }
        if let name, let own = parts.first {
            if first == nil { first = own }
            if own == first { parts[0] = name }
        }
        return FilePath(joining: parts)
    }

    func full(_ path: FilePath) -> FilePath {
        if path.isEmpty { return directory }
        return directory.isDirectory ? FilePath(directory.bytes + path.bytes) : directory / path
    }

    /// - Parameter doing: to stand after "cannot".
    func fault(_ doing: String, _ path: FilePath, _ number: Int32 = errno) -> ArchiveError {
        .system(doing, full(path).text, number)
    }

    /// The directory something is made in; those that lack are made.
    func parent(of path: FilePath) throws(ArchiveError) -> (directory: Int32, name: FilePath) {
        var parts = path.parts
        let name = parts.popLast() ?? FilePath(".")
        let inner = FilePath(joining: parts)
        let found = full(inner).open(in: root, O_RDONLY | O_DIRECTORY)
        if found >= 0 { return (found, name) }
        guard found == -ENOENT, !inner.isEmpty else { throw fault("copy to", inner, -found) }
        let above = try parent(of: inner)
        defer { close(above.directory) }
        return (try Self.makeDirectory(full(inner), in: above.directory, root), name)
    }

    func checkLinks(above path: FilePath) throws(ArchiveError) {
        guard let links, !links.isEmpty else { return }
        for end in path.bytes.indices.prefix(1025) where path.bytes[end] == UInt8(ascii: "/") {
            guard links.contains(FilePath(Array(path.bytes[..<end]))) else { continue }
            throw ArchiveError("the tar stream contains a path below one of its symbolic links: `\(path.text)`")
        }
    }
}
