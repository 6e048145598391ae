// SPDX-License-Identifier: Apache-2.0

/// The options of mount(8) that a mount can have in addition to its other fields.
public enum MountFlags {
    /// For a host path: leaves out the mounts below it.
    public static let nonRecursive: String = "bind"
    /// For a host path: makes the mounts below it read-only too.
    public static let recursiveReadOnly: String = "rro"

    /// A tmpfs is `noexec`, `nosuid` and `nodev` without these.
    public static func isForTmpfs(_ flag: String) -> Bool {
        let parts: [Substring] = flag.split(separator: "=", omittingEmptySubsequences: false)
        if parts.count == 2 { return ["uid", "gid", "nr_inodes"].contains(parts[0]) && UInt32(parts[1]) != nil }
        return ["exec", "suid", "dev", "noatime", "nodiratime", "strictatime", "sync", "dirsync"].contains(flag)
    }
}

extension Validation {
    static func normaliseFlags(of mount: inout MountSpec, _ field: String, _ faults: inout SpecFaults) {
        let place: String = "the mount at \(shown(mount.target))"
        if mount.propagation == .rprivate { mount.propagation = nil }
        if mount.noCopy == false { mount.noCopy = nil }
        mount.flags = mount.flags.flatMap { $0.isEmpty ? nil : Set($0).sorted() }
        var unknown: [String] = mount.flags ?? []
        var (isBind, isVolume): (Bool, Bool) = (false, false)
        switch mount.source {
        case .bind:
            isBind = true
            unknown.removeAll { $0 == MountFlags.nonRecursive || $0 == MountFlags.recursiveReadOnly && mount.readOnly }
        case .tmpfs: unknown.removeAll(where: MountFlags.isForTmpfs)
        case .volume: isVolume = true
        case .nfs, .emptyDirectory: break
        }
        if let flag = unknown.first { faults.add(field, "\(place) cannot have the flag \(shown(flag))") }
        if mount.flags?.count ?? 0 > 16 { faults.add(field, "\(place) has more than 16 flags") }
        if mount.propagation != nil, !isBind {
            faults.add(field, "\(place) cannot have a propagation, because it is not a host path")
        }
        if mount.noCopy != nil, !isVolume {
            faults.add(field, "\(place) cannot have no_copy, because it is not a volume")
        }
    }
}
