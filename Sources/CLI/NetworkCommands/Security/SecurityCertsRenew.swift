// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct SecurityCertsRenew: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "renew", abstract: "Give nodes new certificates now; their connections go on.",
        discussion: """
            Nodes do it by themselves at half of a certificate's life. One that is down
            does it when it is back, and is waited for until then.

            Examples:
              hivemind security certs renew
              hivemind security certs renew alpha beta
            """)

    @Argument(help: "Names of nodes; without one all of them.", completion: .custom(completeNodeNames))
    var nodes: [String] = []
    @OptionGroup var waiting: CertificateWaiting
    @OptionGroup(title: "Common") var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        let client = global.client()
        let end = try waiting.end
        var view = try await client.call(
            SecurityAPI.renewCertificates,
            body: CertificateRenewRequest(nodes: nodes.isEmpty ? nil : nodes))
        let asked = Set(view.value.items.filter { $0.isRenewing == true }.map(\.node))
        while !waiting.noWait {
            let left = view.value.items.filter { $0.isRenewing == true && asked.contains($0.node) }
            if left.isEmpty { break }
            guard ContinuousClock.now < end else {
                throw CLIError(
                    .timeout, "\(left.count) nodes have their old certificates still, `\(left[0].node)` among them",
                    hint: "a node that is down renews it when it is back: hivemind security certs status")
            }
            try await Task.sleep(for: .milliseconds(200))
            view = try await client.call(SecurityAPI.certificates)
        }
        try Certificates.show(view, output)
        output.next("security certs status")
    }
}
