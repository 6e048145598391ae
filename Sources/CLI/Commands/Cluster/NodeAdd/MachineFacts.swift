// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Model

/// The state of a machine before `node add` or `cluster create` changes it.
struct MachineFacts: Sendable {
    /// A program other than Hivemind that listens on a port.
    struct Listener: Sendable {
        /// `tcp` or `udp`.
        let kind: String
        let port: Int
        /// Nil for all addresses.
        let address: String?
        let program: String?
    }

    /// Sets `$data`, and `$sudo` for commands that need root.
    static let prelude: String = #"""
        data=${HIVEMIND_DATA_DIR:-$(setting HIVEMIND_DATA_DIR data-dir /var/lib/hivemind)}
        sudo=
        [ "$(id -u)" = 0 ] || sudo='sudo -n'

        """#

    private static let script: String = #"""
        # An installation that was interrupted is still being undone.
        if [ -e $lock ] && command -v flock >/dev/null && ! flock -n $lock true; then
            say busy
            flock -w 900 $lock true || fail 1 'another installation is running' 'wait until it ends, then try again'
            program=$(hash -r; command -v hivemind)
        fi
        root=yes
        $sudo sh -c true 2>/dev/null || sudo= root=
        # A node that has just joined or created a cluster restarts.
        for _ in $(seq 60); do $sudo test -d "$data/turn" && sleep 0.5 || break; done
        node=$($sudo cat "$data/node.json" 2>/dev/null)
        id=$(echo "$node" | sed -n 's/.*"cluster_id" *: *"\([^"]*\)".*/\1/p')
        web=$(setting HIVEMIND_WEB_PORTS web-ports 80,443 | tr -cs 0-9 ' ')
        flag() { name=$1 && shift && "$@" >/dev/null 2>&1 && say "$name yes"; }
        say "system $(uname -s)"
        say "architecture $(uname -m)"
        say "identity $(cat /proc/sys/kernel/random/boot_id) $(readlink /proc/self/ns/pid) $(readlink /proc/self/ns/net)"
        say "name $(setting HIVEMIND_NODE_NAME node-name "$(uname -n)")"
        say "root $root"
        say "program $program"
        [ -z "$program" ] || say "version $("$program" --version 2>/dev/null | cut -d ' ' -f 2)"
        flag daemon-program test -x "$(readlink -f "$program")d"
        flag socket $sudo test -e "$socket"
        say "data-id $id"
        case $node in *'"place"'*) say "cluster $id" ;; esac
        say "created $($sudo cat "$data/$marker" 2>/dev/null)"
        say "used $($sudo find "$data/logs" "$data/tasks" "$data/volumes" -mindepth 1 2>/dev/null | head -n 1)"
        say "connection ${SSH_CONNECTION:-}"
        say "web-ports $web"
        flag apt command -v apt-get
        flag haproxy command -v haproxy
        flag firewall $sudo sh -c 'LC_ALL=C ufw status | grep -q "^Status: active" || firewall-cmd --state'
        # A container has no module files, but may use its host's. The interface disappears with its namespace.
        flag wireguard $sudo sh -c '[ -d /sys/module/wireguard ] || modprobe -nq wireguard ||
            unshare -n ip link add wg0 type wireguard'
        for kind in tcp udp; do
            cat /proc/net/$kind /proc/net/${kind}6 2>/dev/null | awk '$3 ~ /:0000$/ && $4 ~ /^0[A7]$/ { print $2, $10 }' |
                while read -r at inode; do
                    port=$((0x${at#*:}))
                    case " $ports $web " in *" $port "*) ;; *) continue ;; esac
                    file=$($sudo find /proc/[0-9]*/fd -lname "socket:\[$inode]" 2>/dev/null </dev/null | head -n 1)
                    owner=$(cat "${file%/fd/*}/comm" 2>/dev/null)
                    [ "$owner" = hivemindd ] || say "listener $kind $port ${at%:*} $owner"
                done
        done
        say "clock $(date +%s)"
        say end
        """#

    private var values: [String: String] = [:]
    private(set) var listeners: [Listener] = []
    /// How far the machine's clock is ahead of ours, in seconds.
    private(set) var clockOffset: Int64 = 0

    /// - Parameters:
    ///   - ports: those whose listeners matter, in addition to the web ports.
    ///   - waiting: called if the machine has to finish an earlier installation first.
    init(_ destination: SSHDestination, ports: [Int], now: () -> Timestamp, waiting: () -> Void) async throws {
        let list: String = ports.map { "\($0)" }.joined(separator: " ")
        let variables: String = "ports='\(list)' lock=\(InstallScript.lock) marker=\(FirstServer.marker)\n"
        let session: SSHSession = try await SSHSession(destination, script: Self.prelude + variables + Self.script)
        var lines: [String] = []
        while lines.last != "end", lines.count < 256 {
            lines.append(try await session.next(within: .seconds(lines.last == "busy" ? 960 : 60)))
            if lines.last == "busy" { waiting() }
        }
        self.init(lines, now: now())
    }

    /// - Parameter lines: what the script reported.
    init(_ lines: [String], now: Timestamp) {
        for line in lines {
            let words: [Substring] = line.printable.split(separator: " ", maxSplits: 1)
            guard words.count == 2 else { continue }
            values[String(words[0])] = String(words[1])
            if words[0] == "listener", let listener = Listener(words[1]) { listeners.append(listener) }
        }
        if let seconds = values["clock"].flatMap({ UInt32($0) }) {
            clockOffset = Int64(seconds) - now.milliseconds / 1000
        }
    }

    var system: String { values["system"] ?? "unknown" }
    /// As `uname -m` prints it.
    var architecture: String { values["architecture"] ?? "unknown" }
    /// The same under all names of the machine. Clones of one image share a machine ID, so this is not one.
    var identity: String? { values["identity"] }
    /// The node name of the daemon's settings, or else the host name.
    var name: String { values["name"] ?? "node" }
    /// The user is root, or may use sudo without a password.
    var hasRoot: Bool { values["root"] != nil }
    var isInstalled: Bool { values["program"] != nil }
    var version: String? { values["version"] }
    /// False for the client package.
    var hasDaemonProgram: Bool { values["daemon-program"] != nil }
    var hasSocket: Bool { values["socket"] != nil }
    /// The cluster ID in the data directory. A standalone node has one too.
    var dataID: String? { values["data-id"] }
    /// The cluster that the data directory belongs to, also while the daemon is stopped.
    var cluster: String? { values["cluster"] }
    /// The cluster that `cluster create` started on this machine.
    var createdCluster: String? { values["created"] }
    /// The data directory has files of containers or volumes.
    var hasAppData: Bool { values["used"] != nil }
    var hasApt: Bool { values["apt"] != nil }
    var hasHAProxy: Bool { values["haproxy"] != nil }
    var hasWireGuard: Bool { values["wireguard"] != nil }
    /// ufw or firewalld is active.
    var hasManagedFirewall: Bool { values["firewall"] != nil }
    var webPorts: [Int] { words("web-ports").compactMap { Int($0) } }
    /// The machine's own address at which SSH arrived.
    var address: IPv4Address? { words("connection").dropFirst(2).first.flatMap { IPv4Address($0) } }
    var sshPort: UInt16? { words("connection").last.flatMap { UInt16($0) } }

    private func words(_ key: String) -> [Substring] { (values[key] ?? "").split(separator: " ") }
}

extension MachineFacts.Listener {
    /// The address is as in /proc/net/tcp: hexadecimal and little-endian.
    fileprivate init?(_ text: Substring) {
        let words: [Substring] = text.split(separator: " ", maxSplits: 3)
        guard words.count >= 3, let port = Int(words[1]) else { return nil }
        let ipv4: IPv4Address? = UInt32(words[2], radix: 16).map { IPv4Address(value: $0.byteSwapped) }
        let isAny: Bool = words[2].allSatisfy { $0 == "0" }
        let address: String = words[2].count == 8 ? ipv4?.description ?? "" : String(words[2])
        self.init(
            kind: String(words[0]), port: port, address: isAny ? nil : address,
            program: words.count == 4 ? String(words[3]) : nil)
    }
}
