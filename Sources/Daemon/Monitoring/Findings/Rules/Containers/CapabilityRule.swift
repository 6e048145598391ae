// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import TaskInspection

/// Root in the container lacks the capability for an operation.
enum CapabilityRule {
    private static let needs: [(capability: String, words: [String])] = [
        ("CHOWN", ["chown", "changing ownership"]), ("FOWNER", ["chmod", "changing permissions"]),
        ("SETGID", ["setgid", "setgroups", "setresgid", "initgroups", "set groups", "failed switching"]),
        ("SETUID", ["setuid", "setresuid", "failed switching"]), ("SYS_CHROOT", ["chroot"]), ("MKNOD", ["mknod"]),
        ("NET_ADMIN", ["rtnetlink", "iptables", "siocs", "tunsetiff", "nft"]), ("NET_RAW", ["ping:", "raw socket"]),
        ("IPC_LOCK", ["mlock", "lock memory"]), ("SYS_TIME", ["set date", "settime", "adjtime"]),
        ("SYS_NICE", ["setpriority", "sched_set", "nice:"]), ("SYS_RESOURCE", ["setrlimit", "ulimit"]),
        ("SYS_PTRACE", ["ptrace"]), ("SYS_ADMIN", ["mount:", "sethostname", "unshare"]),
    ]

    static func find(_ task: ExaminedTask) -> Finding? {
        guard task.inspected.user?.uid == 0 else { return nil }
        for error in task.errors where error.isOngoing {
            guard error.kind == .notPermitted || error.kind == .denied && error.mentions("root") else { continue }
            let lacking: [String] = needs.filter { need in
                !task.inspected.capabilities.contains("CAP_\(need.capability)")
                    && need.words.contains { error.mentions($0) }
            }.map(\.capability)
            guard !lacking.isEmpty else { continue }
            // A server that starts as root needs all three to switch to its own user, and fails at each in turn.
            let switching: [String] = ["CHOWN", "SETGID", "SETUID"]
            let next: [String] = switching.filter {
                lacking.contains(where: switching.contains) && !lacking.contains($0)
                    && !task.inspected.capabilities.contains("CAP_\($0)")
            }
            return task.finding(
                "missing_capability", "the container lacks the capability \(lacking.joined(separator: " and "))",
                error: error,
                fix: "add it\(next.isEmpty ? "" : " and those for switching users"), if you trust the image",
                flags: (lacking + next).map { ("cap-add", "\($0)") }, guess: true)
        }
        return nil
    }
}
