// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
internal import Console

package struct DaemonCommand: DaemonVerb {
    package static let configuration = CommandConfiguration(
        commandName: "daemon", abstract: "Run the node daemon in the foreground.",
        usage: "hivemind daemon [<options>]\nhivemind daemon config init [<options>]",
        discussion: """
            You can also set each flag with an environment variable (HIVEMIND_DATA_DIR for
            --data-dir, and so on) or with a key of the same name in the configuration
            file. Flags override environment variables, which override the file. Containers
            keep running when the daemon exits, and the next daemon takes them over.

            Examples:
              sudo hivemind daemon
              hivemind daemon --runtime simulated --data-dir /tmp/hm --socket /tmp/hm.sock
            """,
        subcommands: [DaemonConfigCommand.self])

    @Option(
        "Directory for state, volumes and logs (default: /var/lib/hivemind).", valueName: "dir", completion: .directory)
    package var dataDir: String?
    @Option("Path of the API socket (default: /run/hivemind/hivemind.sock).", valueName: "path")
    package var socket: String?
    @Option("Also serve Docker's API on this socket, for DOCKER_HOST=unix://PATH.", valueName: "path")
    package var dockerSocket: String?
    @Option(
        "Also serve the API on this address, with TLS and token authentication (default port: 4483; in a cluster, "
            + "the default is the node's address).", valueName: "address[:port]")
    package var listen: String?
    @Option(
        "IPv4 address at which other nodes reach this machine. A new value changes the node's address (default: "
            + "keep the address).", valueName: "address")
    package var advertise: String?
    @Option("Socket of an existing containerd (default: start a private containerd).", valueName: "address")
    package var containerd: String?
    @Option("Container runtime: containerd or simulated (default: containerd).", valueName: "kind")
    package var runtime: String?
    @Option("JSON file with the cluster's members and this node's certificate.", valueName: "file")
    package var peers: String?
    @Option("Node name (default: the host name).", valueName: "name")
    package var nodeName: String?
    @Option("Log level: trace, debug, info, notice, warning, error or critical (default: info).", valueName: "level")
    package var logLevel: String?
    @Option("Log format: text or json (default: text).", valueName: "format")
    package var logFormat: String?
    @Option("Interval between checks that all members have the same state (default: 10m).", valueName: "time")
    package var compareInterval: String?
    @Option(
        "Interval between saved snapshots of the cluster state, or off (default: 24h; the last seven are kept).",
        valueName: "time")
    package var snapshotInterval: String?
    @Option(
        "Time that a new release's tasks must stay healthy before the release succeeds (default: 10s).",
        valueName: "time")
    package var minHealthy: String?
    @Option(
        "Address range for containers (default: 10.210.0.0/16). It can change only while the node is standalone "
            + "and has no apps.", valueName: "cidr")
    package var containerSubnet: String?
    @Option(
        "Address range for services' virtual IPs (default: 10.211.0.0/16). It can change only while the node is "
            + "standalone and has no apps.", valueName: "cidr")
    package var virtualSubnet: String?
    @Flag(help: "Also assign IPv6 addresses to containers and services. Set this on every node.")
    package var ipv6 = false
    @Option("HTTP and HTTPS ports for web routes (default: 80,443).", valueName: "port,port")
    package var webPorts: String?
    @Flag(help: "Prevent processes in all containers on this node from gaining privileges, for example through sudo.")
    package var noNewPrivileges = false
    @Option("Allow plain HTTP or an unverified certificate for this registry; repeatable.", valueName: "host[:port]")
    package var insecureRegistry: [String] = []
    @Option(
        "CA certificate (PEM) to trust for a registry; repeatable. Certificates in /etc/docker/certs.d are also "
            + "trusted.", valueName: "host[:port]=file")
    package var registryCa: [String] = []
    @Option("Mirror to try before docker.io, or before the specified registry; repeatable.", valueName: "[host=]url")
    package var registryMirror: [String] = []
    @Option(
        "Docker credential helper for pulls from a registry, such as ecr-login; repeatable. Namespace tokens can "
            + "use it only if you name their namespace, or * for all.", valueName: "[namespace//]host=program")
    package var registryHelper: [String] = []
    @Option("YAML configuration file (default: /etc/hivemind/daemon.yaml, if it exists).", valueName: "file")
    package var config: String?

    package init() {}
}
