// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Model

/// What mount(2) is asked for an export, and what its answers mean. Pure. Source: nfs(5).
struct NFSRequest: Sendable {
    let export: NFSExport
    let isReadOnly: Bool

    /// Words that are flags of every mount, and no business of NFS.
    private static let flagWords: [String: UInt] = [
        "nosuid": UInt(MS_NOSUID), "nodev": UInt(MS_NODEV), "noexec": UInt(MS_NOEXEC), "sync": UInt(MS_SYNCHRONOUS),
        "noatime": UInt(MS_NOATIME), "nodiratime": UInt(MS_NODIRATIME),
    ]
    /// What holds anyway, or is meant for the program `mount`.
    private static let idleWords: Set<String> = [
        "defaults", "suid", "dev", "exec", "async", "atime", "diratime", "relatime", "norelatime", "strictatime",
        "auto", "noauto", "nofail", "_netdev",
    ]

    var flags: UInt {
        let access: UInt = isReadOnly ? UInt(MS_RDONLY) : 0
        return export.options.reduce(access) { $0 | (Self.flagWords[$1] ?? 0) }
    }

    /// The options of each try. Without a version 3 comes first, as in Docker; the kernel agrees on none by itself.
    func tries(address: String) -> [String] {
        let own = export.options.filter { Self.flagWords[$0] == nil && !Self.idleWords.contains($0) }
        let fourth = ["4.2", "4.1", "4.0"]
        let versions: [String]
        switch export.version {
        case nil: versions = ["3"] + fourth
        case "4"? where !own.contains(where: { $0.hasPrefix("minorversion=") }): versions = fourth
        default: return [(own + ["addr=\(address)"]).joined(separator: ",")]
        }
        let rest = own.filter { !NFSExport.isVersion($0) }
        return versions.map { (rest + ["vers=\($0)", "addr=\(address)"]).joined(separator: ",") }
    }

    /// Whether another version may fare better.
    static func isOfVersion(_ number: Int32) -> Bool {
        [EPROTONOSUPPORT, EPFNOSUPPORT, EOPNOTSUPP, ECONNREFUSED, EINVAL].contains(number)
    }

    /// - Parameter number: an errno.
    func failure(_ number: Int32) -> RuntimeError {
        switch number {
        case ENODEV:
            failure(
                "the kernel on this node does not support NFS",
                "install the NFS kernel modules and check that `modprobe nfs` works")
        case EACCES, EPERM:
            failure("access denied", "export the directory to every node's address in /etc/exports on the server")
        case ENOENT, ENOTDIR:
            failure(
                "the server does not export this directory to this node",
                "run `exportfs -v` on the server to list its exports")
        case ETIMEDOUT, ECONNREFUSED, EHOSTUNREACH, ENETUNREACH, EHOSTDOWN:
            failure(
                "the server is not responding",
                "check that the server is running and that the nodes can reach its port 2049; without nfsvers=4 they "
                    + "also need port 111 and the mountd port")
        case EPROTONOSUPPORT, EPFNOSUPPORT, EOPNOTSUPP:
            failure(
                "the server or the node does not support this NFS version",
                "try another version: nfsvers=3 or nfsvers=4")
        case EINVAL:
            failure(
                "the kernel rejected the mount options",
                "run `dmesg` on the node to see which option is invalid; see nfs(5)")
        default: failure(String(cString: strerror(number)), "run `dmesg` on the node for details")
        }
    }

    func failure(_ why: String, _ hint: String) -> RuntimeError {
        RuntimeError(.mountSourceMissing, "cannot mount NFS `\(export)`: \(why)", hint: hint)
    }
}

extension ContainerSpec {
    /// What the options of an export forbid: runc would allow it again when it binds the mount.
    func restrictions(of mount: ContainerMount) -> [String] {
        let options = service.mounts.first { $0.target == mount.target }?.export?.options ?? []
        return ["nosuid", "nodev", "noexec"].filter { options.contains($0) }
    }
}
