// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Console
internal import Model

/// Looks at all servers, without changing them.
struct ServerSurvey: Sendable {
    private struct Finding: Sendable {
        let machine: Machine
        let problems: [CLIError]
    }

    let wanted: WantedCluster
    let board: ServerBoard

    /// - Throws: one error with the problems of all servers.
    func plan(for servers: [SSHDestination]) async throws -> CreationPlan {
        defer { board.clear() }
        var results = try await board.results(on: servers) { try await inspect(servers[$0]) }
        for (index, server) in servers.enumerated() {
            guard case .failure(let error) = results[index], error.code == SSHSettings.unknownHostKey,
                try addHostKey(of: server)
            else { continue }
            results[index] = try await board.results(on: [server]) { _ in try await inspect(server) }[0]
        }
        let machines: [Machine] = results.successes().map(\.machine)
        var problems: [CLIError] = results.failures() + results.successes().flatMap(\.problems)
        if machines.count == servers.count {
            let plan = CreationPlan(machines, wanted, nodes: try await nodes(of: machines))
            problems += plan.problems
            if plan.problems.isEmpty {
                let checks: [PathCheck] = PathCheck.all(for: plan, wanted)
                problems += try await board.results(on: checks.map(\.source.destination)) { try await checks[$0].run() }
                    .failures()
            }
            if problems.isEmpty { return plan }
        }
        throw (CLIError(all: problems) ?? CLIError(.general, "cannot check the servers")).beforeAnyChange
    }

    /// A standalone node with apps could create a cluster, but is more likely a typing mistake.
    static func requireEmpty(_ machine: Machine) async throws {
        let counts: [(Int, String)] = [
            (try await machine.remote.call(AppAPI.list).value.items.count, "app"),
            (try await machine.remote.call(VolumeAPI.list).value.items.count, "volume"),
            (try await machine.remote.call(ConfigAPI.list).value.items.count, "config"),
        ]
        let contents: [String] = counts.filter { $0.0 > 0 }.map { plural($0.0, $0.1) }
        guard !contents.isEmpty else { return }
        throw CLIError(
            .conflict, "\(machine.destination) is in use: it has \(contents.joined(separator: " and "))",
            hint: "to keep them, run `hivemind cluster init` there and add the other servers with `hivemind node add`")
    }

    private func inspect(_ server: SSHDestination) async throws -> Finding {
        board.show(server, "checking")
        let machine = try await Machine.inspect(server, ports: wanted.ports(web: []).map(\.number)) {
            board.show(server, "waiting for an earlier installation to end")
        }
        if machine.daemon != nil, machine.membership == nil { try await Self.requireEmpty(machine) }
        let problems: [CLIError] = ServerChecks(machine: machine, wanted: wanted).problems
        board.show(server, problems.isEmpty ? "checked" : "failed")
        return Finding(machine: machine, problems: problems)
    }

    /// Lets `ssh` handle the key of a new server as it does at the first login. Returns false if it may not.
    private func addHostKey(of server: SSHDestination) throws -> Bool {
        guard let command = SSHSettings(server).commandToAddHostKey(canAsk: board.output.terminal.canAsk) else {
            return false
        }
        board.clear()
        // The next login tells whether the key was accepted.
        _ = try ChildProgram.run(command)
        try Task.checkCancellation()
        return true
    }

    private func nodes(of machines: [Machine]) async throws -> [NodeView]? {
        guard let id = machines[0].membership,
            let member = machines.first(where: { $0.membership == id && $0.daemon != nil })
        else { return nil }
        return try await member.remote.call(NodeAPI.list).value.items
    }
}
