// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation  // Either this or Glibc owns C structs, by the order files are compiled in.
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
            failure("the kernel of this node has no NFS", "install its modules, and see that `modprobe nfs` works")
        case EACCES, EPERM:
            failure("access is denied", "export it to the address of every node: /etc/exports of the server")
        case ENOENT, ENOTDIR:
            failure("the server exports no such directory to this node", "`exportfs -v` there lists what it exports")
        case ETIMEDOUT, ECONNREFUSED, EHOSTUNREACH, ENETUNREACH, EHOSTDOWN:
            failure(
                "the server does not answer",
                "see that it runs and that nodes reach its port 2049; without nfsvers=4 also 111 and that of mountd")
        case EPROTONOSUPPORT, EPFNOSUPPORT, EOPNOTSUPP:
            failure("server and node do not share that version of NFS", "name another one: nfsvers=3, nfsvers=4")
        case EINVAL: failure("the kernel does not take these options", "`dmesg` on the node says which; see nfs(5)")
        default: failure(String(cString: strerror(number)), "`dmesg` on the node may say more")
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
