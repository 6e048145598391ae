// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ServiceCreate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "create", abstract: "Create a DNS name for a service outside the cluster.",
        discussion: """
            Apps in the same namespace reach it as NAME, and other apps as NAME.NAMESPACE,
            like any app. The name resolves to the given address, or to the addresses that
            the nodes' DNS servers return for the host. Ports are not mapped: clients
            connect to the external host's own ports. If you specify a port, it is
            published in SRV records.

            Run the command again to change the target. To create an app instead, use
            `hivemind app deploy`.
            """,
        examples: "service create db --external db.example.org:5432", "service create printer --external 192.0.2.7")

    @OptionGroup var service: NameArgument
    @Option(
        help: ArgumentHelp(
            "Host name or IP address of the external service, with an optional port.", valueName: "host[:port[/udp]]"))
    var external: String
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name = try service.required("service")
        let output = try global.result(scope)
        let answer = try await global.client(scope).call(
            ExternalServiceAPI.put, name,
            body: ExternalServiceRequest(external: external))
        let view = answer.value
        try output.report(answer, name: name, "`\(name)` points to \(view.external); ports are not mapped")
        output.next("service ls")
    }
}
