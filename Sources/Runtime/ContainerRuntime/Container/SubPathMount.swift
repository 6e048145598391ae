// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import CoreFoundation
internal import Glibc
internal import Model
internal import TaskLogs

/// Makes a path below a volume safe to hand to runc.
///
/// Other containers may replace any part of the path by a symbolic link at any time. So the kernel opens it without leaving the volume,
/// and the open file is bind-mounted where only the node can write.
enum SubPathMount {
    /// The start of the names of such mount points, among the files of a container.
    static let prefix = "subpath-"

    /// Mounts `path` of `volume` on `point`. Missing directories get the owner and mode of the volume. Blocks.
    /// - Parameter label: stands for the path in errors, because the path may hold a secret.
    /// - Returns: whether it created the last directory.
    static func mount(_ path: String, of volume: String, on point: String, label: String) throws(RuntimeError) -> Bool {
        var current = open(volume, HM_O_PATH | O_DIRECTORY | O_CLOEXEC)
        guard current >= 0 else { throw failure(label, errno) }
        let root = fcntl(current, F_DUPFD_CLOEXEC, 0)
        defer { for file in [root, current] { close(file) } }
        var top = stat()
        guard fstat(root, &top) == 0 else { throw failure(label, errno) }
        var (partial, isNew) = (".", false)
        for name in SubPath.names(path) {
            partial += "/\(name)"
            var next = hm_open_beneath(root, partial, HM_O_PATH)
            isNew = next == -ENOENT && mkdirat(current, name, 0o700) == 0
            if next == -ENOENT {
                guard isNew || errno == EEXIST else { throw failure(label, errno) }
                next = hm_open_beneath(root, partial, HM_O_PATH | O_DIRECTORY)
            }
            guard next >= 0 else { throw failure(label, -next) }
            close(current)
            current = next
            guard isNew else { continue }
            // An NFS server may refuse to change the owner.
            chown("/proc/self/fd/\(current)", top.st_uid, top.st_gid)
            guard chmod("/proc/self/fd/\(current)", top.st_mode & 0o7777) == 0 else { throw failure(label, errno) }
        }
        var found = stat()
        guard fstat(current, &found) == 0 else { throw failure(label, errno) }
        detach(point)
        let made = found.st_mode & S_IFMT == S_IFDIR ? mkdir(point, 0o700) : mknod(point, S_IFREG | 0o600, 0)
        guard made == 0, Glibc.mount("/proc/self/fd/\(current)", point, nil, UInt(MS_BIND), nil) == 0 else {
            throw TaskFiles.failure("mount a subpath on", point)
        }
        return isNew
    }

    /// Removes the mount points in a container's directory. The container keeps its own mounts.
    static func detachAll(in directory: String) {
        for name in TaskLogStore.entries(of: directory) ?? [] where name.hasPrefix(prefix) {
            detach("\(directory)/\(name)")
        }
    }

    private static func detach(_ point: String) {
        while umount2(point, Int32(MNT_DETACH)) == 0 {}
        if rmdir(point) != 0 { unlink(point) }
    }

    private static func failure(_ path: String, _ number: Int32) -> RuntimeError {
        let name = "subpath \(Validation.shown(path))"
        guard number == EXDEV || number == ELOOP else {
            let code: Reason.Code = number == ENOSPC || number == EDQUOT ? .noSpace : .volumeFailed
            return RuntimeError(code, "cannot open \(name) in its volume: \(String(cString: strerror(number)))")
        }
        return RuntimeError(
            .mountSourceMissing, "\(name) points outside its volume through a symbolic link",
            hint: "remove the link, or replace it with a relative link that stays inside the volume")
    }
}
