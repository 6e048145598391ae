// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc

/// Makes the files of a tar stream in a directory. What is there and has a name of the stream is replaced once the new file is
/// whole, but a directory only by a directory. Blocking.
///
/// Every path is opened as a process would whose root is the directory `root`: neither names nor links lead outside.
public struct TarReader {
    /// Fills the buffer as far as there is something; 0 at the end.
    public typealias Input = (UnsafeMutableRawBufferPointer) throws(ArchiveError) -> Int

    public struct Options: Codable, Sendable {
        /// What is in a directory comes, not the directory itself.
        public var isContent: Bool
        /// Sets user and group as the stream says; else files belong to whoever makes them.
        public var keepsOwner: Bool
        /// Nobody uses what is there: what is replaced goes first, and never takes room beside the new file.
        public var isScratch: Bool
        /// Without `keepsOwner`, keeps file capabilities and the set-id bits of root's own files. False where the stream comes from a
        /// container and the files go to the host.
        public var keepsPrivileges: Bool
        /// Rejects absolute names, devices and pipes.
        public var isStrict: Bool = false

        public init(
            isContent: Bool = false, keepsOwner: Bool = false, isScratch: Bool = false, keepsPrivileges: Bool = false
        ) {
            self.keepsPrivileges = keepsPrivileges
            self.isContent = isContent
            self.keepsOwner = keepsOwner
            self.isScratch = isScratch
        }
    }

    private static let chunkBytes = 1 << 18
    /// The smallest hole that common file systems can hold.
    private static let holeBytes = 4096
    private static let depthMax = 2048

    private let input: Input
    private let root: Int32
    private let directory: FilePath
    private let options: Options
    /// Of the first member, and of what is below it; nil keeps its own.
    private let name: FilePath?
    private var first: FilePath?
    private var chunk = [UInt8](repeating: 0, count: chunkBytes)
    /// What directories are like is set at the end: what is made in them changes their times, and gets their access lists.
    private var directories: [(path: FilePath, header: TarHeader)] = []
    private var directoryBytes: Int = 0
    private static let directoryBytesMax: Int = 32 << 20
    /// `directory` was made for this copy.
    private var isNew = false
    /// Nothing is made.
    private let isDry: Bool
    /// Names that somebody looks for, and those of them that came; when nothing is made.
    private var wanted: Set<String> = []
    private var found: Set<String> = []
    /// The symbolic links so far, if members below them are rejected; when nothing is made.
    private var links: Set<FilePath>?

    /// Copies into `path` when that is a directory, else to that very name; the directory it is in must be there.
    public static func read(
        to path: String, of root: Int32, _ options: Options, from input: @escaping Input
    ) throws(ArchiveError) {
        let place = try resolve(path, root, options)
        var reader = Self(
            input: input, root: root, directory: place.directory, name: place.name, options: options)
        if let above = place.above {
            let parent = hm_open_in_root(root, above.c, O_RDONLY | O_DIRECTORY, 0)
            guard parent >= 0 else { throw .system("copy to", above.text, -parent) }
            defer { close(parent) }
            close(try makeDirectory(FilePath(path), in: parent, root))
            reader.isNew = true
        }
        try reader.run()
    }

    /// Reads a stream to its end and makes nothing.
    /// - Returns: those of the names that are in it.
    /// - Throws: what is wrong with the stream.
    static func find(_ names: Set<String>, followsLinks: Bool = true, from input: @escaping Input) throws(ArchiveError)
        -> Set<String>
    {
        var reader = Self(input: input, root: -1, directory: FilePath(""), name: nil, options: Options(), isDry: true)
        reader.wanted = names
        reader.links = followsLinks ? nil : []
        try reader.run()
        return reader.found
    }

    /// - Parameter start: the first 512 bytes of a file, or all of a shorter one.
    /// - Throws: when it begins neither like a tar file nor like one that is packed.
    public static func check(start: [UInt8]) throws(ArchiveError) {
        if start.starts(with: [0x1f, 0x8b]) || start.starts(with: [0x28, 0xb5, 0x2f, 0xfd]) { return }
        guard start.count == 512 else { throw ArchiveError("the input is too short to be a tar file") }
        _ = try ArchiveError.parsing({ () throws(TarFault) in try TarBlock(start) })
    }

    /// - Throws: what `read` would throw before it takes anything.
    public static func check(_ path: String, of root: Int32, _ options: Options) throws(ArchiveError) {
        _ = try resolve(path, root, options)
    }

    /// - Returns: the directory that is copied into, what the first member is called there, and, when the directory lacks,
    ///   the one to make it in.
    private static func resolve(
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
    private static func makeDirectory(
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

    private init(
        input: @escaping Input, root: Int32, directory: FilePath, name: FilePath?, options: Options, isDry: Bool = false
    ) {
        (self.input, self.root, self.directory, self.name, self.options) = (input, root, directory, name, options)
        self.isDry = isDry
    }

    private mutating func run() throws(ArchiveError) {
        var more = TarExtension()
        var (hasBegun, hasEnded) = (false, false)
        while let bytes = try block() {
            guard let block = try ArchiveError.parsing({ () throws(TarFault) in try TarBlock(bytes) }) else {
                hasEnded = true
                break
            }
            hasBegun = true
            if block.isExtension {
                let content = try exactly(Int(block.size))
                _ = try exactly(TarBlock.padding(block.size))
                try ArchiveError.parsing({ () throws(TarFault) in try more.take(block, content: content) })
                continue
            }
            if var header = try ArchiveError.parsing({ () throws(TarFault) in try TarHeader(block, more) }) {
                if header.kind == .file, var parser = try SparseMap.Parser(header: bytes, block, more) {
                    while parser.needsBlock { try parser.take(try exactly(TarBlock.byteCount)) }
                    let map = try parser.map()
                    (header.sparse, header.size) = (map, map.dataBytes)
                }
                try make(options.keepsOwner ? header : withoutOwner(header))
            } else {
                try skip(block.contentSize(more))
            }
            more = TarExtension()
        }
        guard hasBegun || hasEnded else { throw ArchiveError("no data was received") }
        guard hasEnded else { throw ArchiveError("the tar stream is truncated") }
        for entry in directories.reversed() { try finish(entry.path, entry.header) }
        // The writer must not find its reader gone.
        var count = 1
        while count > 0 {
            let result = chunk.withUnsafeMutableBytes { all in Result { () throws(ArchiveError) in try input(all) } }
            count = try result.get()
        }
    }

    /// A set-id bit must not give the rights of the user who copies the file to a program that had those of another user.
    private func withoutOwner(_ header: TarHeader) -> TarHeader {
        var header = header
        if !options.keepsPrivileges || header.user != 0 { header.mode &= ~S_ISUID }
        if !options.keepsPrivileges || header.group != 0 { header.mode &= ~S_ISGID }
        header.attributes = header.attributes.filter {
            FileAttribute.isUnprivileged($0.name) || options.keepsPrivileges && FileAttribute.isCapability($0.name)
        }
        return header
    }

    // MARK: - The stream

    private mutating func exactly(_ count: Int) throws(ArchiveError) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        var done = 0
        while done < count {
            let result = bytes.withUnsafeMutableBytes { all in
                Result { () throws(ArchiveError) in try input(UnsafeMutableRawBufferPointer(rebasing: all[done...])) }
            }
            let got = try result.get()
            guard got > 0 else { throw ArchiveError("the tar stream is truncated") }
            done += got
        }
        return bytes
    }

    /// Nil at the end.
    private mutating func block() throws(ArchiveError) -> [UInt8]? {
        var first = [UInt8](repeating: 0, count: 1)
        let result = first.withUnsafeMutableBytes { all in Result { () throws(ArchiveError) in try input(all) } }
        guard try result.get() > 0 else { return nil }
        return first + (try exactly(TarBlock.byteCount - 1))
    }

    private mutating func skip(_ size: Int64) throws(ArchiveError) {
        var left = size + Int64(TarBlock.padding(size))
        while left > 0 {
            let count = Int(min(left, Int64(Self.chunkBytes)))
            _ = try exactly(count)
            left -= Int64(count)
        }
    }

    // MARK: - Files

    /// Below `directory`, without `.`; refuses what leads upwards.
    private mutating func target(_ path: FilePath) throws(ArchiveError) -> FilePath {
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

    private func full(_ path: FilePath) -> FilePath {
        if path.isEmpty { return directory }
        return directory.isDirectory ? FilePath(directory.bytes + path.bytes) : directory / path
    }

    /// - Parameter doing: to stand after "cannot".
    private func fault(_ doing: String, _ path: FilePath, _ number: Int32 = errno) -> ArchiveError {
        .system(doing, full(path).text, number)
    }

    /// The directory something is made in; those that lack are made.
    private func parent(of path: FilePath) throws(ArchiveError) -> (directory: Int32, name: FilePath) {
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

    private mutating func make(_ header: TarHeader) throws(ArchiveError) {
        let path = try target(header.path)
        if options.isStrict, [.characterDevice, .blockDevice, .pipe].contains(header.kind) {
            throw ArchiveError("the tar stream contains a device or a pipe: `\(path.text)`")
        }
        if isDry {
            if !wanted.isEmpty, wanted.contains(path.text) { found.insert(path.text) }
            if header.kind == .hardLink {
                let linked: FilePath = try target(header.target)
                try checkLinks(above: linked)
            }
            try checkLinks(above: path)
            // The limits bound the memory. No link leads outside the root in any case.
            if header.kind == .symbolicLink, path.bytes.count <= 1024, (links?.count ?? 0) < 20_000 {
                links?.insert(path)
            }
            return try skip(header.size)
        }
        if path.isEmpty {
            try likenDirectory(header, path)
            return try skip(header.size)
        }
        let (parent, name) = try parent(of: path)
        defer { close(parent) }
        var old = stat()
        let isThere = fstatat(parent, name.c, &old, AT_SYMLINK_NOFOLLOW) == 0
        let isDirectory = isThere && old.st_mode & S_IFMT == S_IFDIR
        if header.kind == .directory {
            if isThere, !isDirectory {
                throw ArchiveError("`\(full(path).text)` already exists and is not a directory")
            }
            if !isThere, mkdirat(parent, name.c, 0o700) != 0 { throw fault("create", path) }
            if !isThere || options.keepsOwner { try own(parent, name, header, path) }
            if !isThere || options.isScratch { try finishLater(path, header) }
            return
        }
        guard !isDirectory else { throw ArchiveError("`\(full(path).text)` already exists and is a directory") }
        // Only root may make them, and a copy keeps its owner only where that is wanted.
        if !options.keepsOwner, [.characterDevice, .blockDevice].contains(header.kind) { return }
        guard isThere else { return try create(parent, name, header, path) }
        // A rename from outside the container would succeed, and detach the mount.
        if hm_is_mount_point(parent, name.c) == 1 { return try writeThroughMount(parent, name, old, header, path) }
        if old.st_mode & S_IFMT == S_IFLNK, header.kind == .file, path == self.name, let file = try behindLink(path) {
            defer { close(file) }
            return try overwrite(file, beside: parent, header, path)
        }
        if options.isScratch, unlinkat(parent, name.c, 0) == 0 { return try create(parent, name, header, path) }
        try replace(parent, name, header, path)
    }

    private func checkLinks(above path: FilePath) throws(ArchiveError) {
        guard let links, !links.isEmpty else { return }
        for end in path.bytes.indices.prefix(1025) where path.bytes[end] == UInt8(ascii: "/") {
            guard links.contains(FilePath(Array(path.bytes[..<end]))) else { continue }
            throw ArchiveError("the tar stream contains a path below one of its symbolic links: `\(path.text)`")
        }
    }

    /// Makes what is no directory, where there is nothing of that name.
    private mutating func create(
        _ parent: Int32, _ name: FilePath, _ header: TarHeader, _ path: FilePath
    ) throws(ArchiveError) {
        switch header.kind {
        case .file: return try makeFile(parent, name, header, path)
        case .hardLink: return try makeLink(parent, name, header, path)
        case .symbolicLink:
            guard symlinkat(header.target.c, parent, name.c) == 0 else { throw fault("create", path) }
        case .pipe:
            guard mknodat(parent, name.c, S_IFIFO | 0o600, 0) == 0 else { throw fault("create", path) }
        case .characterDevice, .blockDevice: try makeDevice(parent, name, header, path)
        case .directory: return
        }
        try liken(parent, name, header, path)
    }

    private static func nameBeside() -> FilePath { FilePath(".hivemind-\(UInt64.random(in: 0 ... .max))") }

    /// What is there stays until the new one is whole.
    private mutating func replace(
        _ parent: Int32, _ name: FilePath, _ header: TarHeader, _ path: FilePath
    ) throws(ArchiveError) {
        let beside = Self.nameBeside()
        // Also where both are links to the same file: then the kernel leaves them as they are.
        defer { unlinkat(parent, beside.c, 0) }
        try create(parent, beside, header, path)
        guard renameat(parent, beside.c, parent, name.c) == 0 else { throw fault("replace", path) }
    }

    /// The directory itself. It becomes like the one that was copied when it is new, or where owners count.
    private mutating func likenDirectory(_ header: TarHeader, _ path: FilePath) throws(ArchiveError) {
        guard header.kind == .directory, isNew || options.keepsOwner else { return }
        if options.keepsOwner {
            let own = hm_open_in_root(root, directory.c, O_RDONLY | O_DIRECTORY, 0)
            guard own >= 0 else { throw fault("set the owner of", path, -own) }
            defer { close(own) }
            guard fchown(own, header.user, header.group) == 0 else { throw fault("set the owner of", path) }
        }
        try finishLater(path, header)
    }

    private mutating func makeLink(
        _ parent: Int32, _ name: FilePath, _ header: TarHeader, _ path: FilePath
    ) throws(ArchiveError) {
        let target = try target(header.target)
        let (from, source) = try self.parent(of: target)
        defer { close(from) }
        if linkat(from, source.c, parent, name.c, 0) == 0 { return }
        // No link can cross a mount, so the second name gets a copy.
        guard errno == EXDEV else { throw fault("link", path) }
        let file = openat(parent, name.c, O_WRONLY | O_NOFOLLOW | O_CLOEXEC | O_CREAT | O_EXCL, 0o600)
        guard file >= 0 else { throw fault("write", path) }
        defer { close(file) }
        try refill(file, fromTargetOf: header, path)
        guard fchmod(file, header.mode) == 0 else { throw fault("set the permissions of", path) }
    }

    private func makeDevice(
        _ parent: Int32, _ name: FilePath, _ header: TarHeader, _ path: FilePath
    ) throws(ArchiveError) {
        let type = header.kind == .characterDevice ? S_IFCHR : S_IFBLK
        let (major, minor) = (dev_t(header.device.major), dev_t(header.device.minor))
        let device = (major & 0xfff) << 8 | (major & ~0xfff) << 32 | minor & 0xff | (minor & ~0xff) << 12
        guard mknodat(parent, name.c, type | 0o600, device) == 0 else { throw fault("create", path) }
    }

    /// What was made gets owner, attributes, mode and times.
    private func liken(_ parent: Int32, _ name: FilePath, _ header: TarHeader, _ path: FilePath) throws(ArchiveError) {
        try own(parent, name, header, path)
        try setAttributes(parent, name, header, path)
        if header.kind != .symbolicLink, fchmodat(parent, name.c, header.mode, 0) != 0 {
            throw fault("set the permissions of", path)
        }
        // Some file systems keep no times of links.
        _ = utimensat(parent, name.c, header.modifiedAt.pair, AT_SYMLINK_NOFOLLOW)
    }

    private func own(_ parent: Int32, _ name: FilePath, _ header: TarHeader, _ path: FilePath) throws(ArchiveError) {
        guard options.keepsOwner else { return }
        guard fchownat(parent, name.c, header.user, header.group, AT_SYMLINK_NOFOLLOW) == 0 else {
            throw fault("set the owner of", path)
        }
    }

    /// After the owner, whose change takes capabilities away, and before the mode, which is a part of an access list.
    private func setAttributes(
        _ parent: Int32, _ name: FilePath, _ header: TarHeader, _ path: FilePath
    ) throws(ArchiveError) {
        for attribute in header.attributes { try attribute.set(on: name, in: parent, full(path)) }
    }

    private mutating func makeFile(
        _ parent: Int32, _ name: FilePath, _ header: TarHeader, _ path: FilePath
    ) throws(ArchiveError) {
        let file = openat(parent, name.c, O_WRONLY | O_NOFOLLOW | O_CLOEXEC | O_CREAT | O_EXCL, 0o600)
        guard file >= 0 else { throw fault("write", path) }
        defer { close(file) }
        do throws(ArchiveError) {
            try take(header, into: file, path)
            try own(file, header, path)
            try setAttributes(parent, name, header, path)
            guard fchmod(file, header.mode) == 0 else { throw fault("set the permissions of", path) }
        } catch {
            // A part of a file looks like all of it.
            unlinkat(parent, name.c, 0)
            throw error
        }
        setTime(of: file, header)
    }

    // MARK: - Files that keep their place

    /// Writes into a file that is mounted on `name`, such as a bind mount or a config.
    private mutating func writeThroughMount(
        _ parent: Int32, _ name: FilePath, _ mounted: stat, _ header: TarHeader, _ path: FilePath
    ) throws(ArchiveError) {
        guard mounted.st_mode & S_IFMT == S_IFREG, header.kind == .file || header.kind == .hardLink else {
            throw ArchiveError("cannot replace `\(full(path).text)`: it is a mount point", errno: EBUSY)
        }
        let file = name.open(in: parent, O_WRONLY | O_NOFOLLOW | O_NONBLOCK)
        if file == -EROFS {
            throw ArchiveError("cannot write `\(full(path).text)`: it is mounted read-only", errno: EROFS)
        }
        guard file >= 0 else { throw fault("write", path, -file) }
        defer { close(file) }
        guard header.kind == .file else { return try refill(file, fromTargetOf: header, path) }
        try overwrite(file, beside: parent, header, path)
    }

    /// Gives a file the content of the one that a hard link refers to.
    private mutating func refill(_ file: Int32, fromTargetOf header: TarHeader, _ path: FilePath) throws(ArchiveError) {
        let target = try target(header.target)
        let (from, name) = try parent(of: target)
        defer { close(from) }
        var (info, own) = (stat(), stat())
        guard fstatat(from, name.c, &info, AT_SYMLINK_NOFOLLOW) == 0, info.st_mode & S_IFMT == S_IFREG else {
            throw fault("link", path, EXDEV)
        }
        // Both names may be mounts of one file.
        if fstat(file, &own) == 0, own.st_dev == info.st_dev, own.st_ino == info.st_ino { return }
        let source = name.open(in: from, O_RDONLY | O_NOFOLLOW | O_NONBLOCK)
        guard source >= 0 else { throw fault("link", path, -source) }
        defer { close(source) }
        try refill(file, from: source, header, path)
    }

    /// As with `cp`, what is copied to the very name of a link goes into the file it leads to.
    /// - Returns: that file; nil where there is none, and the link is replaced.
    private func behindLink(_ path: FilePath) throws(ArchiveError) -> Int32? {
        let file = full(path).open(in: root, O_WRONLY | O_NONBLOCK)
        if file == -ENOENT || file == -ELOOP || file == -ENODEV { return nil }
        guard file >= 0 else { throw fault("write", path, -file) }
        return file
    }

    /// Gives a file the content that comes, once all of that is here.
    /// - Parameter parent: where it waits until then.
    private mutating func overwrite(
        _ file: Int32, beside parent: Int32, _ header: TarHeader, _ path: FilePath
    ) throws(ArchiveError) {
        let name = Self.nameBeside()
        let spare = openat(parent, name.c, O_RDWR | O_NOFOLLOW | O_CLOEXEC | O_CREAT | O_EXCL, 0o600)
        guard spare >= 0 else {
            // A link may lead out of a directory that nobody can write to.
            guard ftruncate(file, 0) == 0 else { throw fault("write", path) }
            try take(header, into: file, path)
            try own(file, header, path)
            return setTime(of: file, header)
        }
        defer { close(spare) }
        unlinkat(parent, name.c, 0)
        try take(header, into: spare, path)
        try refill(file, from: spare, header, path)
    }

    /// Gives a file the content of another one, and leaves it its mode and attributes.
    private mutating func refill(
        _ file: Int32, from source: Int32, _ header: TarHeader, _ path: FilePath
    ) throws(ArchiveError) {
        // Once it is emptied there is no way back.
        var (space, new, old) = (statvfs(), stat(), stat())
        if fstatvfs(file, &space) == 0, fstat(source, &new) == 0, fstat(file, &old) == 0 {
            let wanted = Double(new.st_blocks - old.st_blocks) * 512
            guard wanted <= Double(space.f_bavail) * Double(space.f_frsize) else { throw fault("write", path, ENOSPC) }
        }
        let length = Int64(lseek(source, 0, SEEK_END))
        guard length >= 0, lseek(source, 0, SEEK_SET) == 0, ftruncate(file, 0) == 0 else { throw fault("write", path) }
        let text = full(path).text
        let content: Input = { (buffer) throws(ArchiveError) in
            let count = Glibc.read(source, buffer.baseAddress, buffer.count)
            guard count >= 0 else { throw ArchiveError.system("write", text) }
            return count
        }
        try pour(SparseMap(dense: length), from: content, into: file, path)
        try own(file, header, path)
        setTime(of: file, header)
    }

    // MARK: - Content

    private mutating func take(_ header: TarHeader, into file: Int32, _ path: FilePath) throws(ArchiveError) {
        try pour(header.layout, from: input, into: file, path)
        _ = try exactly(TarBlock.padding(header.size))
    }

    /// Where there are only zeros, nothing is on the disk: a file with holes keeps them.
    private mutating func pour(
        _ map: SparseMap, from input: @escaping Input, into file: Int32, _ path: FilePath
    ) throws(ArchiveError) {
        for extent in map.extents {
            for offset in stride(from: extent.lowerBound, to: extent.upperBound, by: Self.chunkBytes) {
                let count = Int(min(extent.upperBound - offset, Int64(Self.chunkBytes)))
                var done = 0
                while done < count {
                    let result = chunk.withUnsafeMutableBytes { all in
                        Result { () throws(ArchiveError) in
                            try input(UnsafeMutableRawBufferPointer(rebasing: all[done..<count]))
                        }
                    }
                    let got = try result.get()
                    guard got > 0 else { throw ArchiveError("the tar stream is truncated in file `\(path.text)`") }
                    done += got
                }
                try writeChunk(count, to: file, at: offset, path)
            }
        }
        guard ftruncate(file, off_t(map.length)) == 0 else { throw fault("write", path) }
    }

    /// Writes the first `count` bytes of `chunk`, except blocks of zeros.
    private func writeChunk(_ count: Int, to file: Int32, at offset: Int64, _ path: FilePath) throws(ArchiveError) {
        func isZero(_ start: Int) -> Bool {
            let length = min(Self.holeBytes, count - start)
            return chunk[start] == 0
                && chunk.withUnsafeBytes { all in
                    all.baseAddress.map { memcmp($0 + start, $0 + start + 1, length - 1) == 0 } ?? false
                }
        }
        var start = 0
        while start < count {
            var end = start
            while end < count, !isZero(end) { end = min(count, end + Self.holeBytes) }
            while start < end {
                let written = chunk.withUnsafeBytes {
                    pwrite(file, $0.baseAddress.map { $0 + start }, end - start, off_t(offset) + start)
                }
                if written < 0, errno == EINTR { continue }
                guard written >= 0 else { throw fault("write", path) }
                start += written
            }
            start += Self.holeBytes
        }
    }

    /// Before its mode: a change of owner clears the set-id bits.
    private func own(_ file: Int32, _ header: TarHeader, _ path: FilePath) throws(ArchiveError) {
        guard !options.keepsOwner || fchown(file, header.user, header.group) == 0 else {
            throw fault("set the owner of", path)
        }
    }

    private func setTime(of file: Int32, _ header: TarHeader) {
        _ = futimens(file, header.modifiedAt.pair)
    }

    private func finish(_ path: FilePath, _ header: TarHeader) throws(ArchiveError) {
        let directory = full(path).open(in: root, O_RDONLY | O_DIRECTORY)
        guard directory >= 0 else { throw fault("set the permissions of", path, -directory) }
        defer { close(directory) }
        try setAttributes(directory, FilePath("."), header, path)
        guard fchmod(directory, header.mode) == 0 else { throw fault("set the permissions of", path) }
        setTime(of: directory, header)
    }

    /// A small compressed archive can list any number of directories, so the list is finished early when it is too large.
    private mutating func finishLater(_ path: FilePath, _ header: TarHeader) throws(ArchiveError) {
        func bytes(_ header: TarHeader) -> Int {
            let names: Int = 2 * header.path.bytes.count + header.target.bytes.count
            return header.attributes.reduce(256 + names) { $0 + 96 + $1.name.count + $1.value.count }
        }
        if directoryBytes > Self.directoryBytesMax {
            let all: [(path: FilePath, header: TarHeader)] = directories
            (directories, directoryBytes) = ([], 0)
            for entry in all.reversed() {
                // The parents of `path` get further entries, which would change their times.
                let isParent: Bool = entry.path.isEmpty || path.bytes.starts(with: entry.path.bytes + "/".utf8)
                if isParent, directoryBytes < Self.directoryBytesMax / 2 {
                    directories.append(entry)
                    directoryBytes += bytes(entry.header)
                } else {
                    try finish(entry.path, entry.header)
                }
            }
            directories.reverse()
        }
        directories.append((path, header))
        directoryBytes += bytes(header)
    }
}
