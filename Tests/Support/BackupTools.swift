// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Programs that Debian 12 lacks or has in an old version. `scripts/setup backups` installs them from conda-forge.
public enum BackupTools {
    public static let restic = path(of: "restic")
    public static let seaweedFS = path(of: "weed")

    /// Nil if the program is not installed.
    private static func path(of program: String) -> String? {
        func variable(_ name: String) -> String? { getenv(name).map { String(cString: $0) } }
        let cache = variable("XDG_CACHE_HOME") ?? "\(variable("HOME") ?? "/root")/.cache"
        let path = "\(cache)/hivemind/backup-tools/bin/\(program)"
        return access(path, X_OK) == 0 ? path : nil
    }
}
