// SPDX-License-Identifier: Apache-2.0
internal import Glibc

// Writes into an existing file that a rename cannot replace: a mount point, or the target of a link.
extension TarReader {
    /// Writes into a file that is mounted on `name`, such as a bind mount or a config.
    mutating func writeThroughMount(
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
    mutating func refill(_ file: Int32, fromTargetOf header: TarHeader, _ path: FilePath) throws(ArchiveError) {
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
    func behindLink(_ path: FilePath) throws(ArchiveError) -> Int32? {
        let file = full(path).open(in: root, O_WRONLY | O_NONBLOCK)
        if file == -ENOENT || file == -ELOOP || file == -ENODEV { return nil }
        guard file >= 0 else { throw fault("write", path, -file) }
        return file
    }

    /// Gives a file the content that comes, once all of that is here.
    /// - Parameter parent: where it waits until then.
    mutating func overwrite(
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
    mutating func refill(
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
}
