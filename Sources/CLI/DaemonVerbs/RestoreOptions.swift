// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

/// What cannot be read from the file a cluster is restored from.
package struct RestoreOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Which of its nodes this machine is (default the one of the host's name, or the only one).",
            valueName: "name"))
    package var node: String?
    @Option(
        help: ArgumentHelp(
            "Address of this machine for the others (default that of its default route); of a cluster formed from tokens.",
            valueName: "address"))
    package var advertise: String?
    @Option(help: ArgumentHelp("TCP port between nodes (default 4484).", valueName: "port"))
    package var peerPort: Int?
    @Option(help: ArgumentHelp("TCP port of the API (default 4483).", valueName: "port"))
    package var apiPort: Int?
    @Option(
        help: ArgumentHelp(
            "File with the recovery code of `cluster init`, - for standard input; asked for on a terminal.",
            valueName: "file"), completion: .file())
    package var recoveryCodeFile: String?
    @Flag(help: "Without the code: make another authority. Join tokens and contexts end, apps and API tokens stay.")
    package var newAuthority = false

    package init() {}

    package func validate() throws {
        guard recoveryCodeFile == nil || !newAuthority else {
            throw ValidationError("--new-authority and --recovery-code-file exclude each other")
        }
        for port in [peerPort, apiPort].compactMap({ $0 }) where !(1...65_535).contains(port) {
            throw ValidationError("\(port) is not a port")
        }
    }
}
