// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct SecurityCertsRotateCA: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rotate-ca", abstract: "Replace the cluster's certificate authority (CA).",
        discussion: """
            Open connections are not interrupted. First every node trusts the new CA, then
            each node gets a certificate from it, and finally the old CA is removed. The
            rotation waits for nodes that are down, so start or remove them. Existing join
            tokens become invalid. Ctrl-C stops the wait, but the rotation continues.
            """,
        examples: "security certs rotate-ca --yes")

    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup var waiting: CertificateWaiting
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let (client, output) = try global.connect()
        let end = try waiting.end(on: output.terminal)
        try output.terminal.confirm("replace the cluster's CA and invalidate all existing join tokens", yes: yes)
        var view = try await client.call(SecurityAPI.rotateAuthority)
        var said: AuthorityExchangeView?
        while !waiting.noWait, let exchange = view.value.exchange {
            if exchange != said, !exchange.waitingFor.isEmpty {
                output.note(Certificates.text(of: exchange))
                said = exchange
            }
            try await output.terminal.pause(
                .milliseconds(200), until: end,
                timeout: "the CA rotation has not finished: \(Certificates.text(of: exchange))",
                hint: "the rotation continues; start or remove these nodes, then check with: hivemind security "
                    + "certs status")
            view = try await client.call(SecurityAPI.certificates, query: [("consistency", "linearizable")])
        }
        try Certificates.show(view, output)
        output.next("cluster token create", "security certs status")
    }
}
