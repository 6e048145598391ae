// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
package import Console
internal import Model

package struct PortCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "port", abstract: "List the published ports of an app.",
        discussion: """
            With a container port, prints only its published address, for use in scripts.
            A port is published on every node; in host mode, only on the nodes that run the
            app.
            """,
        examples: "port web", "port shop/dns 53/udp")

    @Argument(help: "APP or APP/SERVICE.", completion: .custom(completeServices)) var target: String
    @Argument(help: ArgumentHelp("Container port to look up.", valueName: "port[/protocol]")) var port: String?
    /// Of `docker compose port`; every replica has the same ports.
    @Option(name: .customLong("protocol"), help: .hidden) var kind = PortProtocol.tcp.rawValue
    @Option(help: .hidden) var index: Int?
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        let wanted = try wanted()
        let (client, output) = try global.connect(scope)
        let word = try LocalProject.meant([target], output.terminal).first ?? target
        let (name, ports) = try await ports(of: word, client)
        let found = ports.filter { port in
            port.hostPort != nil && wanted.map { $0 == (port.containerPort, port.protocol) } ?? true
        }
        if found.isEmpty {
            throw CLIError(
                .notFound,
                wanted.map { "port \($0)/\($1.rawValue) of `\(name)` is not published" }
                    ?? "`\(name)` has no published ports",
                hint:
                    "publish a port with "
                    + "`hivemind app update \(name.prefix { $0 != "/" }) --port HOST:CONTAINER\(scope.flag)`, "
                    + "or forward it to this machine with hivemind port-forward")
        }
        let addresses = found.map { "\($0.hostAddress?.host ?? "0.0.0.0"):\($0.hostPort ?? 0)" }
        try output.show(encoding: ItemList(items: found, index: 0), names: addresses) { _ in
            zip(found, addresses).map { port, address in
                wanted == nil ? "\(port.containerPort)/\(port.protocol.rawValue) -> \(address)\n" : "\(address)\n"
            }.joined()
        }
    }

    private func wanted() throws(CLIError) -> (UInt16, PortProtocol)? {
        guard let port else { return nil }
        let parts = port.parts(between: "/")
        let kind = parts.count > 1 ? PortProtocol(rawValue: parts[1].lowercased()) : PortProtocol(rawValue: kind)
        guard parts.count < 3, let number = UInt16(parts[0]), number > 0, let kind else {
            throw .usage("invalid port `\(port)`", hint: "use a value such as 80 or 53/udp")
        }
        return (number, kind)
    }

    /// - Parameter word: an app, a service of one, or a service of the Compose file here.
    private func ports(of word: String, _ client: Client) async throws -> (name: String, ports: [PortView]) {
        let parts = word.split(separator: "/", maxSplits: 1).map(String.init)
        let app: Answer<AppView>
        do { app = try await client.call(AppAPI.get, parts.first ?? word) } catch let error as CLIError
            where error.exit == .notFound && parts.count == 1
        {
            guard let own = LocalProject.service(word, .current) else { throw error }
            return try await ports(of: own, client)
        }
        guard parts.count > 1 else { return (word, app.value.ports) }
        guard let service = app.value.services.first(where: { $0.name == parts[1] }) else {
            throw CLIError(
                .notFound, "app `\(parts[0])` has no service `\(parts[1])`",
                hint: "use one of: \(app.value.services.map(\.name).joined(separator: ", "))")
        }
        return (word, service.ports)
    }
}
