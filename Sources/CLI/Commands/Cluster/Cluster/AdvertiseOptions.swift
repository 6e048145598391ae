// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Console

/// Where the other nodes find this one.
struct AdvertiseOptions: ParsableArguments {
    @Option(
        """
        IPv4 address at which other nodes reach this machine; it may be a public address that NAT maps to it \
        (default: for a join, the address from which it reaches the cluster; else that of its default route).
        """, valueName: "addr")
    var advertise: String?
    @OptionGroup var ports: PortOptions

    var peerPort: Int? { ports.peerPort }
    var apiPort: Int? { ports.apiPort }
}

struct PortOptions: ParsableArguments {
    @Option("TCP port for traffic between nodes (default: 4484).", valueName: "port")
    var peerPort: Int?
    @Option("TCP port of the remote API, which uses TLS (default: 4483).", valueName: "port")
    var apiPort: Int?

    func validate() throws {
        for port in [peerPort, apiPort].compactMap({ $0 }) where !(1...65_535).contains(port) {
            throw ValidationError("invalid port \(port): expected 1 to 65535")
        }
    }
}
