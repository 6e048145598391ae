// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Programs that Debian 12 lacks or has in an old version. `scripts/setup backups` installs them from conda-forge.
public enum BackupTools {
    public static let restic = condaProgram("restic", in: "backup-tools")
    public static let seaweedFS = condaProgram("weed", in: "backup-tools")
}

/// Debian 12 has no Helm.
public enum HelmProgram {
    public static let path: String? = condaProgram("helm", in: "helm") ?? Host.program("helm")
    public static let needs: String = "needs Helm, which scripts/setup test installs if micromamba is in PATH"
}

/// Nil if the program is not installed.
private func condaProgram(_ name: String, in environment: String) -> String? {
    let cache = Host.environment("XDG_CACHE_HOME") ?? "\(Host.environment("HOME") ?? "/root")/.cache"
    let path = "\(cache)/hivemind/\(environment)/bin/\(name)"
    return access(path, X_OK) == 0 ? path : nil
}
