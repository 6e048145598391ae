// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct RouteDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Delete routes.", example: "route rm shop.example.com/api --yes")

    @OptionGroup var targets: RoutesArgument
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let (names, addresses) = try targets.addresses()
        let (client, output) = try global.connect(scope)
        if !yes, output.terminal.canAsk, names.count == 1, let address = addresses[names[0]] {
            _ = try await client.call(RouteAPI.get, address)
        }
        let kind = names.count == 1 ? "route" : "routes"
        try output.terminal.confirm("delete \(kind) \(EachOf.list(names))", yes: yes)
        try await EachOf.run(names) { name in
            guard let address = addresses[name] else { return }
            let reply = try await client.send(RouteAPI.delete, address)
            try output.report(reply, name: address.description, "route `\(address)` deleted")
        }
        output.next("route ls")
    }
}
