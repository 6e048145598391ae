// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
package import Console
internal import Model

package struct PortForwardCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "port-forward", abstract: "Forward local ports to a container.",
        discussion: """
            Runs until you press Ctrl-C. The port does not have to be published, and ports
            that listen only on the container's 127.0.0.1 work too. With -o json, prints
            the local ports as soon as they are listening.
            """,
        examples: "port-forward db 5432", "port-forward web.2 8080:80")

    @Argument(help: .taskTarget, completion: .custom(completeTargets))
    var target: String
    @Argument(
        help: ArgumentHelp("Local port and container port; `:80` picks a free local port.", valueName: "[[local]:]port")
    )
    var ports: [String]
    @Option("Local address to listen on.", valueName: "address")
    package var address: String = "127.0.0.1"
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    private struct Pair {
        var local: UInt16
        var remote: UInt16

        init(_ text: String) throws(CLIError) {
            let parts = text.parts(between: ":")
            let fault = CLIError.usage(
                "invalid port mapping `\(text)`", hint: "use a value such as 8080:80, or 80 for the same local port")
            guard (1...2).contains(parts.count), let remote = parts.last.flatMap({ UInt16($0) }), remote > 0 else {
                throw fault
            }
            guard let local = parts.count == 1 ? remote : parts[0].isEmpty ? 0 : UInt16(parts[0]) else { throw fault }
            (self.local, self.remote) = (local, remote)
        }
    }

    /// What a program is told once all ports listen.
    private struct Listening: Encodable {
        var app: String
        var task: String
        var address: String
        var ports: [Forward]
    }

    private struct Forward: Encodable {
        var local: Int
        var remote: Int
    }

    package func run() async throws {
        let terminal = Terminal.current
        let output = try global.result(scope)
        guard let address = IPv4Address(address == "localhost" ? "127.0.0.1" : address) else {
            throw CLIError.usage(
                "invalid --address `\(address)`: expected an IPv4 address",
                hint: "use 127.0.0.1, or 0.0.0.0 for all interfaces")
        }
        let pairs = try ports.map { (text) throws(CLIError) in try Pair(text) }
        let client = global.client(scope)
        let destination = try await Destination(TaskTarget.named(target), client, terminal)
        let task = await destination.task
        try await Self.requirePermission(client)
        let listeners = try pairs.map { (pair) throws(CLIError) in
            (listener: try PortListener(address, pair.local, to: pair.remote), port: pair.remote)
        }
        func announce() throws {
            for (listener, port) in listeners {
                terminal.note("forwarding \(address):\(listener.port) to port \(port) of \(task.app) (task \(task.id))")
            }
            if output.format.isForPrograms {
                let forwards = listeners.map { Forward(local: Int($0.listener.port), remote: Int($0.port)) }
                let all = Listening(app: task.app, task: task.id.raw, address: "\(address)", ports: forwards)
                let names = forwards.map { "\(address):\($0.local)" }
                try output.show(encoding: all, names: names) { _ in "" }
            }
        }
        _ = try await terminal.untilInterrupted(after: announce) { [global, scope] in
            await withDiscardingTaskGroup { group in
                for (listener, port) in listeners {
                    group.addTask {
                        await withDiscardingTaskGroup { connections in
                            while let connection = await listener.next() {
                                connections.addTask {
                                    // A transport of its own each: they share no limit on requests.
                                    await Self.forward(
                                        connection, to: port, of: destination,
                                        global.client(scope), terminal)
                                }
                            }
                        }
                    }
                }
            }
        }
    }

    /// Reports a denial before any port listens, and without a connection to the app.
    private static func requirePermission(_ client: Client) async throws {
        // The daemon checks each connection too, so forwarding can start without this answer.
        let answer = try? await client.call(TokenAPI.canI, query: [("verb", "write"), ("kind", "forward")])
        guard let permission = answer?.value, !permission.allowed else { return }
        throw CLIError(
            .permission, permission.reason ?? "permission denied", hint: permission.hint ?? Hints.problem(.forbidden),
            code: Problem.Code.forbidden.rawValue)
    }

    private static func forward(
        _ connection: ForwardedConnection, to port: UInt16, of destination: Destination, _ client: Client,
        _ terminal: Terminal
    ) async {
        defer { connection.end() }
        func run(in task: TaskID) async throws {
            _ = try await SessionClient(client: client).run(
                .port(port), in: task,
                SessionClient.Streams(
                    input: { await connection.next() }, output: { try connection.write($0) }, errorOutput: { _ in }))
        }
        do {
            let task = await destination.task.id
            do { try await run(in: task) } catch let error as CLIError
                where error.exit == .conflict || error.exit == .notFound
            {
                // Refused before anything was sent: that container is gone.
                guard let next = try await destination.replacement(of: task) else { throw error }
                try await run(in: next)
            }
        } catch is CancellationError {
        } catch {
            terminal.note(
                "a connection to port \(port) failed: \((error as? CLIError)?.message.printable ?? "\(error)")")
        }
    }
}

/// Which container connections lead to: once that is gone, the one in its place.
private actor Destination {
    private let target: TaskTarget
    private let client: Client
    private let terminal: Terminal
    private(set) var task: TaskView

    init(_ target: TaskTarget, _ client: Client, _ terminal: Terminal) async throws {
        (self.target, self.client, self.terminal) = (target, client, terminal)
        task = try await target.one(client, terminal)
    }

    /// - Returns: nil while there is none.
    func replacement(of old: TaskID) async throws -> TaskID? {
        if task.id == old {
            let found = try await target.one(client, terminal)
            guard found.id != old else { return nil }
            terminal.note("now forwarding to task \(found.id) of app `\(found.app)`")
            task = found
        }
        return task.id
    }
}
