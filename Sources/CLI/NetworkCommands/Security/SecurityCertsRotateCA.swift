// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct SecurityCertsRotateCA: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rotate-ca", abstract: "Put a new authority in the place of the cluster's; connections go on.",
        discussion: """
            First every node believes the new one, too, then each gets a certificate of it,
            then the old one is dropped. It waits for nodes that are down: bring them back,
            or remove them. Join tokens made before are void after it. Ctrl-C ends the
            waiting, not the exchange.

            Example:
              hivemind security certs rotate-ca --yes
            """)

    @Flag(name: [.customShort("y"), .long], help: "Do not ask.")
    var yes = false
    @OptionGroup var waiting: CertificateWaiting
    @OptionGroup(title: "Common") var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        let client = global.client()
        let end = try waiting.end
        try output.terminal.confirm("exchange the cluster's authority; join tokens made before are void", yes: yes)
        var view = try await client.call(SecurityAPI.rotateAuthority)
        var said: AuthorityExchangeView?
        while !waiting.noWait, let exchange = view.value.exchange {
            if exchange != said, !exchange.waitingFor.isEmpty {
                output.note(Certificates.text(of: exchange))
                said = exchange
            }
            guard ContinuousClock.now < end else {
                throw CLIError(
                    .timeout, "the exchange is not at its end: \(Certificates.text(of: exchange))",
                    hint: "it goes on; bring the nodes back or remove them: hivemind security certs status")
            }
            try await Task.sleep(for: .milliseconds(200))
            view = try await client.call(SecurityAPI.certificates, query: [("consistency", "linearizable")])
        }
        try Certificates.show(view, output)
        output.next("cluster token create", "security certs status")
    }
}
