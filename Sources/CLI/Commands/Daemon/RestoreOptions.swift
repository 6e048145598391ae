// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
internal import Console

/// What cannot be read from the file a cluster is restored from.
package struct RestoreOptions: ParsableArguments {
    @Option(
        "Node of the old cluster to restore this machine as (default: the node with this host's name, or the "
            + "only node).", valueName: "name")
    package var node: String?
    @Option(
        "Address at which other nodes reach this machine (default: the address of its default route). Only for "
            + "clusters formed with join tokens.", valueName: "address")
    package var advertise: String?
    @Option("TCP port for traffic between nodes (default: 4484).", valueName: "port") package var peerPort: Int?
    @Option("TCP port of the API (default: 4483).", valueName: "port") package var apiPort: Int?
    @Option(
        "File with the recovery code from `cluster init`, or - for standard input (default: prompt on a "
            + "terminal).", valueName: "file", completion: .file())
    package var recoveryCodeFile: String?
    @Flag(help: "Read the recovery code from standard input.")
    package var recoveryCodeStdin: Bool = false
    @Flag(
        help: """
            Create a new certificate authority (CA) if the recovery code is lost. Join tokens and contexts stop \
            working; apps and API tokens are kept.
            """)
    package var newAuthority = false

    package init() {}

    package mutating func validate() throws {
        recoveryCodeFile = try SecretFlags.path("recovery-code", file: recoveryCodeFile, stdin: recoveryCodeStdin)
        guard recoveryCodeFile == nil || !newAuthority else {
            throw ValidationError("--new-authority and --recovery-code-file cannot be used together")
        }
        for port in [peerPort, apiPort].compactMap({ $0 }) where !(1...65_535).contains(port) {
            throw ValidationError("invalid port \(port): expected 1 to 65535")
        }
    }
}
