// SPDX-License-Identifier: Apache-2.0

extension MountSpec {
    /// Nil for every other kind of mount.
    public var hostPath: String? { if case .bind(let path) = source { path } else { nil } }
}

extension ServiceSpec {
    /// With the value `true`, all nodes have the same files at the service's host paths, so it may run on any of them.
    public static let sharedHostPathsLabel: String = "hivemind.shared-host-paths"

    public var sharesHostPaths: Bool { labels[Self.sharedHostPathsLabel] == "true" }

    /// The host paths in which it can leave data.
    public var hostDataPaths: [String] {
        mounts.filter { !$0.readOnly }.compactMap(\.hostPath).filter { !$0.isSystemPath }
    }
}

extension String {
    /// Whether this path is `directory`, or below it. Both are absolute and normalized.
    public func isWithin(directory: String) -> Bool { "\(self)/".utf8.starts(with: "\(directory)/".utf8) }

    /// Whether this path stands for a part of the machine, and holds no data of an app.
    ///
    /// The state machine uses it, so a change needs a new feature level.
    public var isSystemPath: Bool {
        let trees: [String] = [
            "/dev", "/proc", "/sys", "/run", "/var/run", "/var/lock", "/lib/modules", "/usr/lib/modules",
            "/tmp/.X11-unix", "/var/lib/docker", "/var/lib/containerd",
        ]
        let exact: [String] = [
            "/", "/tmp", "/etc/localtime", "/etc/timezone", "/etc/machine-id", "/etc/hosts", "/etc/hostname",
            "/etc/resolv.conf",
        ]
        return exact.contains(self) || trees.contains(where: isWithin)
            || [".sock", ".socket"].contains(where: hasSuffix)
    }
}
