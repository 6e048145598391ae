// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Model

/// Joins a machine, whose daemon is running, to a cluster.
struct NodeJoining: Sendable {
    let machine: Machine
    /// The addresses to try, in order. With nil, the daemon chooses.
    let advertised: [String?]

    /// Deletes the token after `body`. It travels only inside the SSH connection, as the body of a request.
    static func using(_ token: JoinTokenView, of cluster: Client, _ body: (String) async throws -> Void) async throws {
        var failure: (any Error)?
        do { try await body(token.token ?? "") } catch { failure = error }
        // If this fails, the token expires.
        _ = try? await uninterrupted { try await cluster.send(JoinTokenAPI.delete, token.id, timeout: .seconds(10)) }
        if let failure { throw failure }
    }

    /// The request with the first address at which the machine passes the checks of `cluster join --check`.
    func checked(_ given: ClusterJoinRequest, nameHint: String) async throws -> ClusterJoinRequest {
        var request: ClusterJoinRequest = given
        var reported: [JoinFinding] = []
        for (index, address) in advertised.enumerated() where !advertised[..<index].contains(address) {
            request.advertise = address
            let findings = try await machine.remote.call(ClusterAPI.checkJoin, body: request, timeout: .seconds(600))
                .value.findings
            if findings.isEmpty { return request }
            if reported.isEmpty { reported = findings }
            guard findings.contains(where: { [.address, .tcpIn].contains($0.check) }) else { break }
        }
        guard let first = reported.first else { return request }
        throw CLIError(
            Client.exitStatus(code: first.code, status: 500),
            "\(machine.destination) cannot join: " + reported.map(\.message).joined(separator: "\n"),
            hint: first.check == .name ? nameHint : first.hint)
    }

    /// Returns when the node is ready.
    func join(_ request: ClusterJoinRequest) async throws {
        try await uninterrupted {
            let id: String
            do {
                id = try await machine.remote.call(ClusterAPI.join, body: request, timeout: .seconds(600)).value.id
            } catch var error as CLIError {
                error.message = "\(machine.destination) did not join: \(error.message)\nits daemon keeps running"
                throw error
            }
            try await Membership.wait(machine.remote) { $0.id == id && $0.isReady }
        }
    }
}

/// Lets a short step finish after Ctrl-C. Half a change of membership would be in the way of the next attempt.
func uninterrupted<Value: Sendable>(_ step: @escaping @Sendable () async throws -> Value) async throws -> Value {
    try await Task(operation: step).value
}
