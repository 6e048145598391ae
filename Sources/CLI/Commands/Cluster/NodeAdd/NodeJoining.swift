// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Console
internal import Model

/// The steps of `node add` that change the machine.
struct NodeJoining: Sendable {
    let destination: SSHDestination
    /// The ID of the cluster.
    let cluster: String
    /// The machine's daemon.
    let remote: Client
    let output: Output
    let source: InstallSource?
    let name: String?
    let starts: Bool

    /// - Parameter request: nil for a member, whose daemon only has to run.
    func run(_ request: ClusterJoinRequest?, sshAddress: String?) async throws {
        var installer: NodeInstaller?
        if starts {
            output.note(source.map { "installing \($0.description) on \(destination)" } ?? "starting the daemon")
            installer = try await NodeInstaller(destination, source: source, name: name)
        }
        var request: ClusterJoinRequest? = request
        do {
            if let given = request { request = try await checked(given, sshAddress: sshAddress) }
        } catch var error as CLIError {
            if await installer?.undo() == true {
                error.message += source == nil ? "\nthe daemon was stopped again" : "\nthe installation was undone"
            }
            throw error
        }
        // From here on the machine may be a member, which must not lose its programs.
        try await installer?.keep()
        if installer?.isService == false {
            output.terminal.note(
                "warning: \(destination) has no systemd service for Hivemind, so the daemon will not start at boot; it "
                    + "runs in the background and logs to /var/log/hivemind.log")
        }
        guard let request else { return }
        do { _ = try await remote.call(ClusterAPI.join, body: request) } catch var error as CLIError {
            error.message = "\(destination) did not join: \(error.message)\nits daemon keeps running"
            throw error
        }
        try await Membership.wait(remote) { $0.id == cluster && $0.isReady }
    }

    /// The request with which the machine passes the checks of `cluster join --check`.
    private func checked(_ request: ClusterJoinRequest, sshAddress: String?) async throws -> ClusterJoinRequest {
        output.note("checking that \(destination) can join")
        let findings: [JoinFinding] = try await remote.call(ClusterAPI.checkJoin, body: request).value.findings
        guard let first = findings.first else { return request }
        // The address of the default route may be behind NAT, or missing.
        if request.advertise == nil, let sshAddress,
            findings.contains(where: { [.address, .tcpIn].contains($0.check) })
        {
            var other: ClusterJoinRequest = request
            other.advertise = sshAddress
            if try await remote.call(ClusterAPI.checkJoin, body: other).value.ready { return other }
        }
        throw CLIError(
            Client.exitStatus(code: first.code, status: 500),
            "\(destination) cannot join: " + findings.map(\.message).joined(separator: "\n"),
            hint: first.check == .name ? "choose another name with --name" : first.hint)
    }
}
