// SPDX-License-Identifier: Apache-2.0
import APIClient
import Compose
import FoundationEssentials
import TestSupport
import Testing

@testable import Projects

/// Pages of the reference say what the program does: every key of Compose files, every exit code.
@Suite struct KeyPageTests {
    private static let head = """
        # Compose keys

        This table, generated from the code, shows how Hivemind supports each key of a service in a Docker Compose file. `hivemind app check`
        reports the same for your file, with line numbers. `version` and keys that start with `x-` have no effect, except
        [`x-hivemind`](../guides/compose.md#the-x-hivemind-key).

        - *honoured*: supported.
        - *changed*: accepted, but behaves differently than in Docker Compose.
        - *ignored*: accepted, but has no effect.
        - *refused*: not supported; nothing is deployed.
        - *depends on the value*: supported for some values. `hivemind app check` reports the verdict for yours.

        | key | verdict | notes |
        |---|---|---|

        """

    private static let tail = """

        ## Values that differ

        `hivemind up` prints a note for each of these.

        - A `command` with `&&`, `;` or `|` does not run in a shell. As in Docker, the rest is dropped.
        - A volume of type `tmpfs` starts empty. If several containers mount it, it is an ordinary volume on disk.
        - `stop_grace_period` is at most 7 days, and each time of a health check at most 1 day.

        A service can share its network, IPC and PID namespaces with one other service of the file, which must share none itself.
        A project may list 100,000 ports. `.env` must not be a directory, unless it is a Python virtual environment.
        Mounts of type `image`, `cifs` volumes, volume drivers and `sctp` ports are refused. So are a build secret that is `external` or whose file is
        missing, and `volumes_from` for a service without mounts in the file. Restrictions that would not apply are refused too: custom seccomp and AppArmor
        profiles, a sandbox in `runtime`, a tmpfs size in percent below 50, and the network options `host_binding_ipv4` and `enable_icc: "false"`.

        ## Defaults that differ

        These apply to every service, so there is no note.

        | default | in Docker | to change it |
        |---|---|---|
        | A container has at most 4096 processes | no limit | `pids_limit` |
        | The soft limit of open files is 65536 | that of dockerd | `ulimits` |
        | A container with a memory limit has no swap | as much swap as memory | `memswap_limit` |
        | The CPU weight follows the CPU limit | equal weights | `cpu_shares` |
        | The OOM score adjustment is 0, or 450 if the daemon runs without its systemd unit. Reserved memory lowers it by up to 450 | 0 | `oom_score_adj` |
        | A tmpfs has the mode 1777 | the mode of the directory that it covers | `mode` |
        | Secrets, and configs with a `mode`, belong to the container's user and are read-only | they belong to root | `uid`, `gid` |
        | `/etc/resolv.conf` names the node's DNS server and the app's search domains | Docker's DNS server | `dns_search`, `dns_opt` |
        | `HIVEMIND_REPLICA` has the number of the replica | not set | |

        Host namespaces, `device_cgroup_rules`, a negative `oom_score_adj` and `oom_kill_disable` need the same
        [permissions](../explanation/security.md#roles) as `privileged`.

        """

    @Test func `the page of keys is as the program acts`() throws {
        let rows = Project.Service.everyKey.sorted().map { key in
            let plain: (verdict: KeyFinding.Verdict, message: String)? =
                KeyTable.plain.contains(key) ? (.honoured, "") : nil
            guard let entry = KeyTable.service[key] ?? plain else { return "| `\(key)` | depends on the value | |\n" }
            return "| `\(key)` | \(entry.verdict.rawValue) | \(entry.message) |\n"
        }
        try expectGolden(Self.head + rows.joined() + Self.tail, "../../../docs/reference/compose-keys.md")
    }

    @Test func `every exit code has its row`() throws {
        let text = try Repository.text("docs/reference/cli.md")
        let table = text.split(separator: "## ").first { $0.hasPrefix("Exit codes") } ?? ""
        for status in CLIExitStatus.allCases { #expect(table.contains("\n| \(status.rawValue) | "), "\(status)") }
    }
}
