// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct DaemonCommand: DaemonVerb {
    package static let configuration = CommandConfiguration(
        commandName: "daemon", abstract: "Run this machine's node until it is told to stop.",
        discussion: """
            Every flag has a variable, HIVEMIND_DATA_DIR for --data-dir and so on, and a
            key of the same name in the configuration file. Flags win over variables,
            variables over the file. Containers go on when the daemon ends and are taken
            over by the next one.

            Examples:
              sudo hivemind daemon
              hivemind daemon --runtime simulated --data-dir /tmp/hm --socket /tmp/hm.sock
            """)

    @Option(
        help: ArgumentHelp("State, volumes and logs (default /var/lib/hivemind).", valueName: "dir"),
        completion: .directory)
    package var dataDir: String?
    @Option(help: ArgumentHelp("Socket of the API (default /run/hivemind/hivemind.sock).", valueName: "path"))
    package var socket: String?
    @Option(
        help: ArgumentHelp(
            "Serve the API there too, over TLS and for tokens only (port 4483; default: in a cluster, on the node's address).",
            valueName: "address[:port]"))
    package var listen: String?
    @Option(
        help: ArgumentHelp("Socket of a containerd to use (default: a private one is started).", valueName: "address"))
    package var containerd: String?
    @Option(help: ArgumentHelp("containerd or simulated (default containerd).", valueName: "kind"))
    package var runtime: String?
    @Option(
        help: ArgumentHelp("JSON file with the members of the cluster and this node's certificate.", valueName: "file"))
    package var peers: String?
    @Option(help: ArgumentHelp("Name of the node (default the host's).", valueName: "name"))
    package var nodeName: String?
    @Option(
        help: ArgumentHelp("trace, debug, info, notice, warning, error or critical (default info).", valueName: "level")
    )
    package var logLevel: String?
    @Option(
        help: ArgumentHelp("Time between two comparisons of the members' states (default 10m).", valueName: "time"))
    package var compareInterval: String?
    @Option(
        help: ArgumentHelp(
            "Time between two snapshots of the state that are kept, or off (default 24h; seven are kept).",
            valueName: "time"))
    package var snapshotInterval: String?
    @Option(
        help: ArgumentHelp(
            "Time that the tasks of a new release must be well before it counts (default 10s).", valueName: "time"))
    package var minHealthy: String?
    @Option(
        help: ArgumentHelp(
            "Addresses of containers; other ones are taken while the node is alone and has no apps (default 10.210.0.0/16).",
            valueName: "cidr"))
    package var containerSubnet: String?
    @Option(
        help: ArgumentHelp(
            "Addresses of services; other ones are taken while the node is alone and has no apps (default 10.211.0.0/16).",
            valueName: "cidr"))
    package var virtualSubnet: String?
    @Flag(help: "Give containers and services IPv6 addresses, too; on every node.")
    package var ipv6 = false
    @Option(
        help: ArgumentHelp("Ports of web routes, for http and https (default 80,443).", valueName: "port,port"))
    package var webPorts: String?
    @Flag(help: "Let sudo and its like give no more rights in any container of this node.")
    package var noNewPrivileges = false
    @Option(
        help: ArgumentHelp(
            "Registry whose certificate is not checked, or that has none and speaks http; repeatable.",
            valueName: "host[:port]"))
    package var insecureRegistry: [String] = []
    @Option(
        help: ArgumentHelp(
            "Authority of a registry's certificate, PEM; repeatable. Those in /etc/docker/certs.d are believed, too.",
            valueName: "host[:port]=file"))
    package var registryCa: [String] = []
    @Option(
        help: ArgumentHelp(
            "Mirror that is asked before docker.io, or before the registry that is named; repeatable.",
            valueName: "[host=]url"))
    package var registryMirror: [String] = []
    @Option(
        help: ArgumentHelp(
            "YAML file of these options (default /etc/hivemind/daemon.yaml if it is there).", valueName: "file"))
    package var config: String?

    package init() {}
}
