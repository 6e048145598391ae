// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ServiceCreate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Give a name to something outside of the cluster.",
        discussion: """
            Apps of the namespace find it by NAME, all others by NAME.NAMESPACE, as they
            find one another. The name stands for the address, or for whatever the name
            servers of the nodes know the host by. It has no ports of its own: clients use
            those that are open there. With a port, SRV records tell it.

            Run again, it leads the name elsewhere. Apps are made by `hivemind app deploy`.

            Examples:
              hivemind service create db --external db.example.org:5432
              hivemind service create printer --external 192.0.2.7
            """)

    @OptionGroup var service: NameArgument
    @Option(help: ArgumentHelp("Where it is: a host or an address, and its port.", valueName: "host[:port[/udp]]"))
    var external: String
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let name = try service.required("service")
        let output = try global.result(namespace: scope.namespace)
        let answer = try await global.client(namespace: scope.namespace).call(
            ExternalServiceAPI.put, name,
            body: ExternalServiceRequest(external: external))
        let view = answer.value
        try output.show(json: answer.body, names: [name]) { _ in
            "`\(name)` leads to \(view.external); its ports are the same by both names\n"
        }
        output.next("service ls")
    }
}
