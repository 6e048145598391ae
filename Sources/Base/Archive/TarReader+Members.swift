// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc

// Creates or replaces the file, directory, link or device of one member.
extension TarReader {
    mutating func make(_ header: TarHeader) throws(ArchiveError) {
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

    /// Makes what is no directory, where there is nothing of that name.
    mutating func create(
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

    static func nameBeside() -> FilePath { FilePath(".hivemind-\(UInt64.random(in: 0 ... .max))") }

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
}
