// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc

// Extracts a layer of an OCI image for overlayfs, without the layers below it.
extension TarReader {
    /// The position of a layer in its image.
    public enum Layer: Sendable { case lowest, upper }

    private static let whiteoutPrefix: [UInt8] = Array(".wh.".utf8)
    private static let opaqueMarker: FilePath = FilePath(".wh..wh..opq")
    private static let usualRecords: Set<String> = [
        "path", "linkpath", "size", "uid", "gid", "uname", "gname", "mtime", "atime", "ctime",
    ]

    /// Extracts into the empty directory `root`, with the same result as containerd.
    ///
    /// It accepts only what image builders usually write. It throws if the result would depend on lower layers, as with a
    /// file whose directory is not in the stream, and for rare features that tar readers treat differently.
    /// - Parameters:
    ///   - file: a pipe with a tar stream, or a file that may also be compressed with gzip or zstd.
    ///   - each: gets all uncompressed bytes in order. It returns false to cancel.
    public static func extract(
        _ layer: Layer, from file: Int32, into root: Int32, each: @escaping (UnsafeRawBufferPointer) -> Bool
    ) throws(ArchiveError) {
        try unpacking(file: file) { (input) throws(ArchiveError) in
            let observed: Input = { (buffer) throws(ArchiveError) in
                let count = try input(buffer)
                guard each(UnsafeRawBufferPointer(rebasing: buffer[..<count])) else {
                    throw ArchiveError("the extraction was cancelled", errno: ECANCELED)
                }
                return count
            }
            var reader = Self(
                input: observed, root: root, directory: FilePath("/"), name: nil, options: Options(keepsOwner: true))
            reader.layer = layer
            try reader.run()
        }
    }

    mutating func makeLayerMember(_ block: TarBlock, _ more: TarExtension) throws(ArchiveError) {
        let parsed = try ArchiveError.parsing({ () throws(TarFault) in try TarHeader(block, more) })
        guard let header = parsed, header.kind.rawValue == block.type, Self.isUsual(more) else {
            throw ArchiveError("`\(parsed?.path.text ?? "")` has an unusual type or attribute")
        }
        let path = try target(header.path)
        var parts = path.parts
        // The root of a container does not take its mode and owner from a layer.
        guard let name = parts.popLast() else { return try skip(header.size) }
        let parent = full(FilePath(joining: parts)).open(in: root, O_RDONLY | O_DIRECTORY)
        guard parent >= 0 else { throw fault("open the directory of", path, -parent) }
        defer { close(parent) }
        if name.bytes.starts(with: Self.whiteoutPrefix) { return try makeWhiteout(parent, name, header, path) }
        switch header.kind {
        case .directory:
            guard mkdirat(parent, name.c, 0o700) == 0 else { throw fault("create", path) }
            try own(parent, name, header, path)
            try finishLater(path, header)
        case .hardLink:
            try create(parent, name, header, path)
            // Setting the mode would follow a symbolic link, even out of the root.
            var linked = stat()
            guard fstatat(parent, name.c, &linked, AT_SYMLINK_NOFOLLOW) == 0, linked.st_mode & S_IFMT == S_IFREG else {
                throw ArchiveError("`\(path.text)` is a hard link to something other than a file")
            }
            try liken(parent, name, header, path)
        default: try create(parent, name, header, path)
        }
    }

    /// Excludes sparse files and access lists, and the attributes that overlayfs itself obeys.
    private static func isUsual(_ more: TarExtension) -> Bool {
        more.sparseNumbers.isEmpty && more.fields.allSatisfy { usualRecords.contains($0.key) && !$0.value.isEmpty }
            && more.attributes.keys.allSatisfy { FileAttribute.isCapability($0) || $0.starts(with: "user.".utf8) }
    }

    /// Hides one name of the lower layers, or all that they have in this directory.
    private mutating func makeWhiteout(
        _ parent: Int32, _ name: FilePath, _ header: TarHeader, _ path: FilePath
    ) throws(ArchiveError) {
        guard layer == .upper else { throw ArchiveError("the lowest layer has the whiteout `\(path.text)`") }
        if name == Self.opaqueMarker {
            let result = hm_set_attribute(parent, ".", "trusted.overlay.opaque", "y", 1)
            guard result == 0 else { throw fault("create", path, -result) }
        } else {
            let hidden = FilePath(name.bytes.dropFirst(Self.whiteoutPrefix.count))
            guard mknodat(parent, hidden.c, S_IFCHR, 0) == 0 else { throw fault("create", path) }
            try own(parent, hidden, header, path)
        }
        try skip(header.size)
    }
}
