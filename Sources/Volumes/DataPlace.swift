// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Tells the directory `data` from another one at its path. The label lies beside it, so the label alone would not show that a
/// disk was unmounted there or replaced with an empty one.
struct DataPlace: Codable, Equatable {
    var fileSystem: UInt64
    var inode: UInt64
    var isMount: Bool
    var hasFiles: Bool
    /// Tells a new directory from a deleted one with the same inode number; nil if the file system has no such counter.
    var generation: UInt64?

    /// FS_IOC_GETVERSION, which Swift does not see.
    private static let getGeneration: UInt = 0x8008_7601

    init(fileSystem: UInt64, inode: UInt64, isMount: Bool, hasFiles: Bool) {
        (self.fileSystem, self.inode, self.isMount, self.hasFiles) = (fileSystem, inode, isMount, hasFiles)
    }

    init(of data: borrowing Directory, in volume: borrowing Directory) throws(VolumeError) {
        var (status, system) = (stat(), statvfs())
        guard fstat(data.raw, &status) == 0, fstatvfs(data.raw, &system) == 0 else {
            throw .system("inspect", data.path, errno: errno)
        }
        var hasFiles: Bool = false
        try data.forEachName { name throws(VolumeError) in
            // A new file system has this directory.
            hasFiles = strcmp(name, "lost+found") != 0
            return !hasFiles
        }
        let (own, outer): (UInt64, UInt64) = (try data.mount(), try volume.mount())
        self.init(
            fileSystem: UInt64(system.f_fsid), inode: UInt64(status.st_ino), isMount: own != outer, hasFiles: hasFiles)
        var number: UInt64 = 0
        if ioctl(data.raw, Self.getGeneration, &number) == 0 { generation = number }
    }

    /// Another directory that has files is accepted: the operator may have copied the data to a new disk.
    func isGone(at present: DataPlace) -> Bool {
        if isMount, !present.isMount { return true }
        let isSame: Bool = (fileSystem, inode, generation) == (present.fileSystem, present.inode, present.generation)
        return hasFiles && !present.hasFiles && !isSame
    }
}
