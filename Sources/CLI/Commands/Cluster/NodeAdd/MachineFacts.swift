// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Model

/// The state of a machine before `node add` changes it.
struct MachineFacts {
    /// Sets `$data`.
    static let findData: String = "data=${HIVEMIND_DATA_DIR:-$(setting HIVEMIND_DATA_DIR data-dir /var/lib/hivemind)}\n"

    private static let script: String = #"""
        sudo= root=yes
        if [ "$(id -u)" != 0 ]; then
            if sudo -n sh -c true 2>/dev/null; then sudo='sudo -n'; else root=; fi
        fi
        node=$($sudo cat "$data/node.json" 2>/dev/null)
        say "system $(uname -s)"
        say "architecture $(uname -m)"
        say "root $root"
        say "program $program"
        say "socket $($sudo test -e "$socket" && echo yes)"
        case $node in *'"place"'*) say "cluster $(echo "$node" | sed -n 's/.*"cluster_id" *: *"\([^"]*\)".*/\1/p')" ;; esac
        say "address $(echo "${SSH_CONNECTION:-}" | cut -d ' ' -f 3)"
        say end
        """#

    private var values: [String: String] = [:]

    init(_ destination: SSHDestination) async throws {
        let session: SSHSession = try await SSHSession(destination, script: Self.findData + Self.script)
        for _ in 0..<16 {
            let words: [Substring] = try await session.next().split(separator: " ", maxSplits: 1)
            if words == ["end"] { break }
            if words.count == 2 { values[String(words[0])] = String(words[1]) }
        }
    }

    var system: String { values["system"] ?? "unknown" }
    /// As `uname -m` prints it.
    var architecture: String { values["architecture"] ?? "unknown" }
    /// The user is root, or may use sudo without a password.
    var hasRoot: Bool { values["root"] != nil }
    var isInstalled: Bool { values["program"] != nil }
    var hasSocket: Bool { values["socket"] != nil }
    /// The cluster that the data directory belongs to, also while the daemon is stopped.
    var cluster: String? { values["cluster"] }
    /// The address at which SSH reached the machine.
    var address: String? { values["address"].flatMap { IPv4Address($0)?.description } }
}
