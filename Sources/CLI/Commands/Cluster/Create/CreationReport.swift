// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Console
internal import Model

/// The final output of `cluster create`.
struct CreationReport: Encodable, Sendable {
    struct Node: Encodable, Sendable {
        let name: String
        let address: String
        @OrNull var publicAddress: String?
    }

    /// The cluster's ID.
    let id: String
    let context: String
    /// It logs in to the web UI once.
    let url: String
    /// The step without which `url` does not work.
    let urlWarning: Reason?
    @OrNull var recoveryCode: String?
    let nodes: [Node]
    let dnsRecords: [DNSRecordView]

    init(_ cluster: ClusterView, context: String, link: PageLinkView, recoveryCode: String?, nodes: [NodeView]) {
        id = cluster.id
        self.context = context
        url = link.url
        urlWarning = link.warning
        self.nodes = nodes.map { Node(name: $0.name, address: $0.address, publicAddress: $0.publicAddress) }
        dnsRecords = cluster.dnsRecords ?? []
        self.recoveryCode = recoveryCode
    }

    func show(_ output: Output) throws {
        try output.show(encoding: self, names: [context]) { style in
            let rows: [[Cell]] = nodes.map { [Cell($0.name), Cell($0.address), Cell($0.publicAddress)] }
            let parts: [String?] = [
                "cluster \(id) is ready, and `\(context)` is your current context\n",
                Table(["NODE", "ADDRESS", "PUBLIC ADDRESS"], rows).rendered(style)
                    + DNSRecordText.instructions(dnsRecords),
                recoveryCode.map { "recovery code (\(ClusterRecoveryCode.storageAdvice)):\n  \($0)\n" },
                login,
            ]
            return parts.compactMap { $0 }.joined(separator: "\n")
        }
        output.warn(DNSRecordText.warning(dnsRecords))
        if urlWarning == nil { output.next("up") } else { output.next("ui", "up") }
    }

    private var login: String {
        let link = "log in to the web UI (the link works once, within two minutes):\n  \(url)\n"
        guard let urlWarning else { return link }
        let lines: [String] = ["a step is missing: \(urlWarning.message)"] + (urlWarning.hint.map { [$0] } ?? [])
        return link + lines.map { "  \($0.printable)\n" }.joined()
    }
}

/// The output of `cluster create --dry-run`.
struct PlanReport: Encodable {
    struct Node: Encodable {
        let name: String
        let destination: String
        @OrNull var address: String?
        let steps: [String]
        let package: String?
    }

    let context: String
    let encrypt: Bool
    @OrNull var domain: String?
    let serveDns: Bool
    @OrNull var acmeDirectory: String?
    let nodes: [Node]

    init(_ plan: CreationPlan, _ wanted: WantedCluster, _ sources: [SSHDestination: InstallSource], context: String) {
        self.context = context
        encrypt = wanted.encrypts
        serveDns = wanted.servesDNS
        nodes = plan.servers.map {
            Node(
                name: $0.name, destination: $0.destination.description, address: $0.address?.description,
                steps: $0.steps, package: sources[$0.destination]?.description)
        }
        domain = wanted.domain
        acmeDirectory = wanted.acme(replacing: nil)?.directory
    }

    func show(_ output: Output) throws {
        try output.show(encoding: self, names: nodes.map(\.name)) { style in
            let rows: [[Cell]] = nodes.map {
                [Cell($0.destination), Cell($0.name), Cell($0.address), Cell($0.steps.joined(separator: ", "))]
            }
            let installs: [String?] = Set(nodes.compactMap(\.package)).sorted().map { "install \($0)" }
            let settings: [String?] = [
                encrypt ? "encrypt traffic between nodes" : "leave traffic between nodes unencrypted",
                acmeDirectory.map { "request certificates from \($0)" },
                domain.map { "serve the web UI at https://\(ClusterDomain(name: $0).uiHost)" },
                serveDns ? "answer DNS queries for \(domain ?? "")" : nil, "save and use the context `\(context)`",
            ]
            let lines: [String] = (installs + settings).compactMap { $0.map { "would \($0)\n" } }
            return Table(["SERVER", "NODE", "ADDRESS", "STEPS"], rows).rendered(style) + "\n" + lines.joined()
        }
        output.note("dry run: nothing was changed")
    }
}
