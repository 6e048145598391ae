// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc

// Sets owners, extended attributes, modes and times.
extension TarReader {
    /// A set-id bit must not give the rights of the user who copies the file to a program that had those of another user.
    func withoutOwner(_ header: TarHeader) -> TarHeader {
        var header = header
        if !options.keepsPrivileges || header.user != 0 { header.mode &= ~S_ISUID }
        if !options.keepsPrivileges || header.group != 0 { header.mode &= ~S_ISGID }
        header.attributes = header.attributes.filter {
            FileAttribute.isUnprivileged($0.name) || options.keepsPrivileges && FileAttribute.isCapability($0.name)
        }
        return header
    }

    /// The directory itself. It becomes like the one that was copied when it is new, or where owners count.
    mutating func likenDirectory(_ header: TarHeader, _ path: FilePath) throws(ArchiveError) {
        guard header.kind == .directory, isNew || options.keepsOwner else { return }
        if options.keepsOwner {
            let own = hm_open_in_root(root, directory.c, O_RDONLY | O_DIRECTORY, 0)
            guard own >= 0 else { throw fault("set the owner of", path, -own) }
            defer { close(own) }
            guard fchown(own, header.user, header.group) == 0 else { throw fault("set the owner of", path) }
        }
        try finishLater(path, header)
    }

    /// What was made gets owner, attributes, mode and times.
    func liken(_ parent: Int32, _ name: FilePath, _ header: TarHeader, _ path: FilePath) throws(ArchiveError) {
        try own(parent, name, header, path)
        try setAttributes(parent, name, header, path)
        if header.kind != .symbolicLink, fchmodat(parent, name.c, header.mode, 0) != 0 {
            throw fault("set the permissions of", path)
        }
        // Some file systems keep no times of links.
        _ = utimensat(parent, name.c, header.modifiedAt.pair, AT_SYMLINK_NOFOLLOW)
    }

    func own(_ parent: Int32, _ name: FilePath, _ header: TarHeader, _ path: FilePath) throws(ArchiveError) {
        guard options.keepsOwner else { return }
        guard fchownat(parent, name.c, header.user, header.group, AT_SYMLINK_NOFOLLOW) == 0 else {
            throw fault("set the owner of", path)
        }
    }

    /// After the owner, whose change takes capabilities away, and before the mode, which is a part of an access list.
    func setAttributes(
        _ parent: Int32, _ name: FilePath, _ header: TarHeader, _ path: FilePath
    ) throws(ArchiveError) {
        for attribute in header.attributes { try attribute.set(on: name, in: parent, full(path)) }
    }

    /// Before its mode: a change of owner clears the set-id bits.
    func own(_ file: Int32, _ header: TarHeader, _ path: FilePath) throws(ArchiveError) {
        guard !options.keepsOwner || fchown(file, header.user, header.group) == 0 else {
            throw fault("set the owner of", path)
        }
    }

    func setTime(of file: Int32, _ header: TarHeader) {
        _ = futimens(file, header.modifiedAt.pair)
    }

    func finish(_ path: FilePath, _ header: TarHeader) throws(ArchiveError) {
        let directory = full(path).open(in: root, O_RDONLY | O_DIRECTORY)
        guard directory >= 0 else { throw fault("set the permissions of", path, -directory) }
        defer { close(directory) }
        try setAttributes(directory, FilePath("."), header, path)
        guard fchmod(directory, header.mode) == 0 else { throw fault("set the permissions of", path) }
        setTime(of: directory, header)
    }

    /// A small compressed archive can list any number of directories, so the list is finished early when it is too large.
    mutating func finishLater(_ path: FilePath, _ header: TarHeader) throws(ArchiveError) {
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
