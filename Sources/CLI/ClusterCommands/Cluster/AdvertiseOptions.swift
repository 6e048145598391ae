// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser

/// Where the other nodes find this one.
struct AdvertiseOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "IPv4 address of this machine at which the other nodes reach it; without it that of its default route.",
            valueName: "addr"))
    var advertise: String?
    @Option(help: ArgumentHelp("TCP port for other nodes (4484).", valueName: "port"))
    var peerPort: Int?
    @Option(help: ArgumentHelp("TCP port of the API over TLS (4483).", valueName: "port"))
    var apiPort: Int?

    func validate() throws {
        for port in [peerPort, apiPort].compactMap({ $0 }) where !(1...65_535).contains(port) {
            throw ValidationError("\(port) is not a port")
        }
    }
}
