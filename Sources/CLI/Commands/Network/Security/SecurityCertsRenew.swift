// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct SecurityCertsRenew: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "renew", abstract: "Renew node certificates now.",
        discussion: """
            Open connections are not interrupted. Nodes also renew their certificates
            automatically halfway through their lifetime. A node that is down renews its
            certificate when it comes back, and the command waits for it.
            """,
        examples: "security certs renew", "security certs renew alpha beta")

    @Argument(help: "Names of the nodes (default: all nodes).", completion: .custom(completeNodeNames))
    var nodes: [String] = []
    @OptionGroup var waiting: CertificateWaiting
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let (client, output) = try global.connect()
        let end = try waiting.end(on: output.terminal)
        var view = try await client.call(
            SecurityAPI.renewCertificates,
            body: CertificateRenewRequest(nodes: nodes.nilIfEmpty))
        let asked = Set(view.value.items.filter { $0.isRenewing == true }.map(\.node))
        while !waiting.noWait {
            let left = view.value.items.filter { $0.isRenewing == true && asked.contains($0.node) }
            if left.isEmpty { break }
            try await output.terminal.pause(
                .milliseconds(200), until: end,
                timeout: "timed out waiting for \(plural(left.count, "node")) to renew, including "
                    + "`\(left[0].node)`",
                hint: "a node that is down renews its certificate when it comes back; check with: hivemind "
                    + "security certs status")
            view = try await client.call(SecurityAPI.certificates)
        }
        try Certificates.show(view, output)
        output.next("security certs status")
    }
}
