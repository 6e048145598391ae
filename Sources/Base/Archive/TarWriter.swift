// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc

/// Files as a tar stream, with owners, modes, times, links and extended attributes; sockets are left out. Blocking.
public struct TarWriter {
    public typealias Output = (UnsafeRawBufferPointer) throws(ArchiveError) -> Void

    private static let depthMax = 1_000
    /// Each level of directories keeps its path.
    private static let pathBytesMax: Int = 64 << 10
    /// Each level of directories lists half of what the levels above have left, and reads a larger directory again.
    private static let listedMax: Int = 100_000
    /// For the paths in `linked` that are longer than 1 KiB.
    private static let longPathBytesMax: Int = 16 << 20
    private static let chunkBytes = 1 << 18
    /// Of a file that does not say how long it is.
    private static let madeBytesMax = 1 << 24

    /// One of two copies of a tree that is in use: the second has only what changed since the first.
    public struct Pass: Sendable {
        let memory: TreeMemory
        /// In the root of the stream: what the first one is put into, so that the second can refer to it.
        let directory: FilePath
        let isSecond: Bool

        public init(_ memory: TreeMemory, directory: String, isSecond: Bool) {
            self.memory = memory
            self.directory = FilePath(directory)
            self.isSecond = isSecond
        }
    }

    private struct Identity: Hashable { var device: UInt64, inode: UInt64 }

    private let output: Output
    private let pass: Pass?
    private let skipsHoles: Bool
    private var linked: [Identity: FilePath] = [:]
    private var longPathBytes: Int = 0
    private var listed: Int = 0
    /// A file that was made shorter while it was read.
    private var shortened: FilePath?
    private var chunk = [UInt8](repeating: 0, count: chunkBytes)

    /// Writes what is at `path`, whose last name is the first in the stream. A link is written as one, unless `path` ends in
    /// a slash.
    /// - Parameters:
    ///   - root: a directory that is `/` for paths and the links in them.
    ///   - pass: of all that is in `root`.
    ///   - sparse: leaves holes out, in GNU tar's format 1.0. BusyBox cannot read that.
    public static func write(
        _ path: String, in root: Int32, _ pass: Pass? = nil, sparse: Bool = false, to output: @escaping Output
    ) throws(ArchiveError) {
        var parts = FilePath(path).parts
        let name = parts.popLast()
        let isFollowed = FilePath(path).isDirectory || FilePath(path).isContent
        let parent = hm_open_in_root(root, (FilePath("") / FilePath(joining: parts)).c, O_RDONLY | O_DIRECTORY, 0)
        guard parent >= 0 else { throw .system("read", path, -parent) }
        defer { close(parent) }
        // What programs wrote to files in their memory counts as a change from here on.
        if let pass, !pass.isSecond { pass.memory.begin(parent) }
        var writer = Self(output: output, pass: pass, skipsHoles: sparse)
        let (this, above) = (FilePath("."), FilePath(".."))
        if let name, isFollowed || name == above {
            let directory = hm_open_in_root(root, path, O_RDONLY | O_DIRECTORY, 0)
            guard directory >= 0 else { throw .system("read", path, -directory) }
            defer { close(directory) }
            try writer.add(this, from: directory, as: name == above ? this : name, depth: 0)
        } else {
            let first = writer.isFirstPass ? pass?.directory : nil
            try writer.add(name ?? this, from: parent, as: name ?? first ?? this, depth: 0)
        }
        try writer.put([UInt8](repeating: 0, count: 2 * TarBlock.byteCount))
        if let file = writer.shortened, !writer.isFirstPass {
            throw ArchiveError(
                "`\(file.text)` shrank while it was being read: the missing bytes were filled with zeros")
        }
    }

    /// Writes the files of a directory under the name `folder`, without the end of the archive.
    public static func write(_ directory: Int32, as folder: String, to output: @escaping Output) throws(ArchiveError) {
        var writer = Self(output: output, pass: nil, skipsHoles: false)
        try writer.add(FilePath("."), from: directory, as: FilePath(folder), depth: 0)
        if let file = writer.shortened { throw ArchiveError("`\(file.text)` shrank while it was being read") }
    }

    private init(output: @escaping Output, pass: Pass?, skipsHoles: Bool) {
        (self.output, self.pass, self.skipsHoles) = (output, pass, skipsHoles)
    }

    /// What goes wrong with a file that changes is made good by the second.
    private var isFirstPass: Bool { pass.map { !$0.isSecond } ?? false }

    private func put(_ bytes: [UInt8]) throws(ArchiveError) {
        let result = bytes.withUnsafeBytes { all in Result { () throws(ArchiveError) in try output(all) } }
        try result.get()
    }

    private mutating func add(
        _ name: FilePath, from directory: Int32, as path: FilePath, depth: Int
    ) throws(ArchiveError) {
        guard depth < Self.depthMax, path.bytes.count <= Self.pathBytesMax else {
            throw ArchiveError("`\(path.text.prefix(500))…` is nested too deeply")
        }
        var info = stat()
        guard fstatat(directory, name.c, &info, AT_SYMLINK_NOFOLLOW) == 0 else {
            if errno == ENOENT, isFirstPass { return }
            throw .system("read", path.text)
        }
        if let pass, depth == 1, name == pass.directory {
            throw ArchiveError("cannot copy `\(name.text)`: the name is reserved for the copy's own use")
        }
        var header = TarHeader(
            kind: .file, path: path, mode: info.st_mode & 0o7777, user: info.st_uid, group: info.st_gid,
            modifiedAt: FileTime(seconds: Int64(info.st_mtim.tv_sec), nanoseconds: info.st_mtim.tv_nsec))
        let identity = Identity(device: UInt64(info.st_dev), inode: UInt64(info.st_ino))
        let type = info.st_mode & S_IFMT
        if type != S_IFDIR, type != S_IFSOCK, info.st_nlink > 1 {
            if let first = linked[identity] {
                (header.kind, header.target) = (.hardLink, first)
                return try put(header.encoded)
            }
            linked[identity] = path
            if path.bytes.count > 1 << 10 { longPathBytes += path.bytes.count }
            guard longPathBytes <= Self.longPathBytesMax else {
                throw ArchiveError("too many files with hard links have paths of more than 1 KiB; shorten the paths")
            }
        }
        if type != S_IFSOCK { header.attributes = try FileAttribute.all(of: name, in: directory, path) }
        switch type {
        case S_IFREG: try addFile(name, from: directory, header)
        case S_IFDIR:
            header.kind = .directory
            try put(header.encoded)
            try addContent(of: name, from: directory, as: path, depth: depth)
        case S_IFLNK: try addLink(name, from: directory, header)
        case S_IFCHR, S_IFBLK:
            header.kind = type == S_IFCHR ? .characterDevice : .blockDevice
            header.device = (major(info.st_rdev), minor(info.st_rdev))
            try put(header.encoded)
        case S_IFIFO:
            header.kind = .pipe
            try put(header.encoded)
        default: break
        }
    }

    private mutating func addContent(
        of name: FilePath, from directory: Int32, as path: FilePath, depth: Int
    ) throws(ArchiveError) {
        let inner = openat(directory, name.c, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
        guard inner >= 0 else {
            if errno == ENOENT, isFirstPass { return }
            throw .system("read", path.text)
        }
        defer { close(inner) }
        var last: [UInt8]? = []
        while let previous = last {
            let page = try names(in: inner, path, after: previous)
            last = page.remaining > 0 ? page.names.last : nil
            listed += page.names.count
            defer { listed -= page.names.count }
            for bytes in page.names {
                let child = FilePath(bytes)
                // It may have gone since it was listed.
                var there = stat()
                if fstatat(inner, child.c, &there, AT_SYMLINK_NOFOLLOW) != 0, errno == ENOENT { continue }
                try add(child, from: inner, as: path / child, depth: depth + 1)
            }
        }
    }

    private func addLink(_ name: FilePath, from directory: Int32, _ header: TarHeader) throws(ArchiveError) {
        var text = [UInt8](repeating: 0, count: Int(PATH_MAX))
        let count = text.withUnsafeMutableBytes { all in
            all.withMemoryRebound(to: CChar.self) { buffer in
                buffer.baseAddress.map { readlinkat(directory, name.c, $0, buffer.count) } ?? -1
            }
        }
        guard count >= 0 else {
            if errno == ENOENT, isFirstPass { return }
            throw .system("read the link", header.path.text)
        }
        var header = header
        (header.kind, header.target) = (.symbolicLink, FilePath(text.prefix(count)))
        try put(header.encoded)
    }

    // As glibc's macros do, which Swift cannot see.
    private func major(_ device: dev_t) -> UInt32 {
        UInt32(truncatingIfNeeded: device >> 8 & 0xfff | device >> 32 & ~0xfff)
    }
    private func minor(_ device: dev_t) -> UInt32 {
        UInt32(truncatingIfNeeded: device & 0xff | device >> 12 & ~0xff)
    }

    /// The size that stands in the header is kept, whatever becomes of the file meanwhile.
    private mutating func addFile(_ name: FilePath, from directory: Int32, _ header: TarHeader) throws(ArchiveError) {
        let file = name.open(in: directory, O_RDONLY | O_NOFOLLOW | O_NONBLOCK)
        guard file >= 0 else {
            if file == -ENOENT, isFirstPass {
                // Its other names must not become links to what never came.
                linked = linked.filter { $0.value != header.path }
                return
            }
            throw .system("read", header.path.text, -file)
        }
        defer { close(file) }
        var info = stat()
        guard fstat(file, &info) == 0 else { throw .system("read", header.path.text) }
        var header = header
        if let pass {
            // Below the root, whatever that is called.
            let path = header.path.bytes.drop { $0 != UInt8(ascii: "/") }
            if !pass.isSecond {
                pass.memory.note(path, info)
            } else if pass.memory.has(path, info) {
                (header.kind, header.target) = (.hardLink, FilePath(pass.directory.bytes + path))
                return try put(header.encoded)
            }
        }
        if info.st_blocks == 0, info.st_size <= 4096 {
            let content = try whole(file, header.path)
            header.size = Int64(content.count)
            try put(header.encoded)
            return try put(content + [UInt8](repeating: 0, count: TarBlock.padding(header.size)))
        }
        header.size = Int64(info.st_size)
        if skipsHoles { header.sparse = SparseMap(of: file, length: header.size) }
        let map = header.sparse?.encoded ?? []
        if let sparse = header.sparse { header.size = Int64(map.count) + sparse.dataBytes }
        try put(header.encoded + map)
        for extent in header.layout.extents { try add(extent, of: file, header.path) }
        try put([UInt8](repeating: 0, count: TarBlock.padding(header.size)))
        // The part that is gone may have been taken for a hole.
        if let sparse = header.sparse, fstat(file, &info) == 0, Int64(info.st_size) < sparse.length {
            shortened = shortened ?? header.path
        }
    }

    private mutating func add(_ extent: Range<Int64>, of file: Int32, _ path: FilePath) throws(ArchiveError) {
        var left = extent.upperBound - extent.lowerBound
        while left > 0 {
            let wanted = Int(min(left, Int64(Self.chunkBytes)))
            var count = pread(file, &chunk, wanted, off_t(extent.upperBound - left))
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw .system("read", path.text) }
            if count == 0 {
                shortened = shortened ?? path
                for index in 0..<wanted { chunk[index] = 0 }
                count = wanted
            }
            let result = chunk.withUnsafeBytes { all in
                Result { () throws(ArchiveError) in try output(UnsafeRawBufferPointer(rebasing: all[..<count])) }
            }
            try result.get()
            left -= Int64(count)
        }
    }

    /// What the kernel makes while it is read, in /proc and /sys, takes no room and has a size that says nothing: the content
    /// comes before the header.
    private mutating func whole(_ file: Int32, _ path: FilePath) throws(ArchiveError) -> [UInt8] {
        var content: [UInt8] = []
        while content.count < Self.madeBytesMax {
            let count = read(file, &chunk, Self.chunkBytes)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw .system("read", path.text) }
            if count == 0 { return content }
            content += chunk[..<count]
        }
        var info = stat()
        // One that a program has filled meanwhile is copied as it was at some moment.
        guard fstat(file, &info) == 0, info.st_size > 0 else {
            throw ArchiveError("`\(path.text)` does not report its size and is larger than 16 MiB")
        }
        return content
    }

    private func names(in directory: Int32, _ path: FilePath, after last: [UInt8]) throws(ArchiveError) -> SortedNames {
        // A descriptor of its own: closedir closes it.
        let copy = openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard copy >= 0, let stream = fdopendir(copy) else {
            let number = errno
            if copy >= 0 { close(copy) }
            throw .system("list", path.text, number)
        }
        defer { closedir(stream) }
        return SortedNames(reading: stream, after: last, count: max(256, (Self.listedMax - listed) / 2))
    }
}
