// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import TaskInspection

/// The program may not listen on a port below 1024. By default every user of a container may.
enum PrivilegedPortRule {
    private static let sysctl: String = "net.ipv4.ip_unprivileged_port_start"

    static func find(_ task: ExaminedTask) -> Finding? {
        let usesHost: Bool = task.spec.options?.network == .host
        guard usesHost || task.spec.options?.sysctls?[sysctl] ?? "0" != "0", let user = task.inspected.user,
            user.uid != 0 || !task.inspected.capabilities.contains("CAP_NET_BIND_SERVICE"),
            let error = task.errors.first(where: { $0.kind == .denied && $0.mentions("bind", "listen") }),
            !error.mentions(".sock", "unix")
        else { return nil }
        let remedy: (fix: String, flags: FixAction.Options) =
            !usesHost
            ? ("allow it", [("sysctl", "\(sysctl)=0")])
            : user.uid == 0
                ? ("add the capability", [("cap-add", "NET_BIND_SERVICE")]) : ("run as root", [("user", "0")])
        return task.finding(
            "privileged_port", "user \(user.uid) may not listen on a port below 1024", error: error,
            evidence: [usesHost ? "the container uses the node's network" : "the service sets \(sysctl)"],
            fix: "use a higher port, or \(remedy.fix)", flags: remedy.flags)
    }
}
