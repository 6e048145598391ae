// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

struct ClusterCreate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "create", abstract: "Set up a cluster with HTTPS on new servers, over SSH.",
        discussion: """
            Checks all servers, installs Hivemind, forms an encrypted cluster and makes it
            your current context. It ends with the DNS records to add, the recovery code
            and a login link for the web UI.

            Uses your ssh with its configuration. The user must be root or have sudo
            without a password. The package comes from --package, or else from the release
            that this program came from.

            After a failure, run the same command again. To add a server, append it. A
            server that has apps or belongs to another cluster is rejected.
            """,
        examples: "cluster create root@203.0.113.1 --domain apps.example.com --email ops@example.com",
        "cluster create web1 web2 web3 --domain apps.example.com --email ops@example.com --serve-dns",
        "cluster create root@10.0.0.1 ubuntu@10.0.0.2 --package hivemind_0.6.0_amd64.deb --dry-run")

    private static let serversMax: Int = 100

    @Argument(
        help: ArgumentHelp(
            "The servers: user@host, user@host:port or a host of ~/.ssh/config.", valueName: "destination"))
    var destinations: [String]
    @Option(help: "Domain for the names of apps. The web UI is served at hivemind.DOMAIN.")
    var domain: String?
    @Flag(help: "Let the nodes answer DNS queries for the domain, so that visitors avoid a failed node.")
    var serveDns: Bool = false
    @Option(
        "Request certificates with this contact address. This accepts the CA's terms of service.", valueName: "address")
    var email: String?
    @Flag(help: "Do not encrypt container traffic between nodes. The servers then need no WireGuard.")
    var noEncrypt: Bool = false
    @Flag(help: "Check the servers and print the plan without changing anything.")
    var dryRun: Bool = false
    @OptionGroup var packages: PackageOptions
    @Option("ACME directory URL of another CA (default: Let's Encrypt).", valueName: "url") var acmeDirectory: String?
    @Option(
        "PEM file with the CA certificate that verifies a private ACME server.", valueName: "file", completion: .file())
    var acmeCaFile: String?
    @Option(
        "IPv4 address at which the other nodes reach a server. Repeat it for each server, in the same order "
            + "(default: the address that SSH uses).", valueName: "addr")
    var advertise: [String] = []
    @OptionGroup var ports: PortOptions
    @Option("Name of the context to save (default: the domain).", valueName: "name") var context: String?
    @OptionGroup(title: "Common") var shown: ShowOptions

    func validate() throws {
        guard destinations.count <= Self.serversMax else {
            throw ValidationError("too many servers: at most \(Self.serversMax)")
        }
        guard advertise.isEmpty || advertise.count == destinations.count else {
            throw ValidationError("pass --advertise once for each server, in the same order")
        }
        if let text = advertise.first(where: { IPv4Address($0) == nil }) {
            throw ValidationError("invalid --advertise `\(text)`: expected an IPv4 address")
        }
        if serveDns, domain == nil { throw ValidationError("--serve-dns needs --domain") }
        if acmeCaFile != nil, acmeDirectory == nil { throw ValidationError("--acme-ca-file needs --acme-directory") }
    }

    func run() async throws {
        let output: Output = try shown.result()
        let wanted: WantedCluster = try wantedCluster(output.terminal)
        let servers: [SSHDestination] = try destinations.map { try SSHDestination($0) }
        let name = try NewContext(servers, name: context, domain: wanted.domain, output.terminal)
        let creation = ClusterCreation(wanted: wanted, context: name, board: ServerBoard(output))
        defer { creation.board.clear() }
        try await output.terminal.wait(interrupted: "interrupted", hint: "run the same command again to continue") {
            var supply = try await PackageSupply(packages, prefersRelease: true, output)
            defer { supply.deleteDownloads() }
            let plan: CreationPlan = try await ServerSurvey(wanted: wanted, board: creation.board).plan(for: servers)
            let sources: [SSHDestination: InstallSource] = try await Self.sources(for: plan, wanted, from: &supply)
            guard !dryRun else { return try PlanReport(plan, wanted, sources, context: name.name).show(output) }
            let report: CreationReport = try await creation.perform(plan, sources)
            await ContextFile(output.terminal).learnNodes(of: name.name, output.terminal)
            creation.board.clear()
            try report.show(output)
            try ContextFile(output.terminal).read().warnOfOverride(output.terminal, isChosen: true)
        }
    }

    private static func sources(for plan: CreationPlan, _ wanted: WantedCluster, from supply: inout PackageSupply)
        async throws -> [SSHDestination: InstallSource]
    {
        var sources: [SSHDestination: InstallSource] = [:]
        for machine in plan.servers.map(\.machine) where machine.needsPackage {
            let source: InstallSource = try await supply.source(for: machine)
            if source.kind != "deb", let error = ServerChecks(machine: machine, wanted: wanted).missingProxy {
                throw error.beforeAnyChange
            }
            sources[machine.destination] = source
        }
        return sources
    }

    private func wantedCluster(_ terminal: Terminal) throws -> WantedCluster {
        var wanted = WantedCluster(
            servesDNS: serveDns, encrypts: !noEncrypt, email: email, acmeDirectory: acmeDirectory,
            addresses: advertise.compactMap { IPv4Address($0) }, peerPort: ports.peerPort, apiPort: ports.apiPort)
        if let acmeCaFile {
            let text = try TextFile.text(try terminal.readFile(.file(acmeCaFile)), name: acmeCaFile)
            guard text.split(whereSeparator: \.isNewline).contains("-----BEGIN CERTIFICATE-----") else {
                throw CLIError.usage("`\(acmeCaFile)` contains no certificate", hint: "pass a file in the PEM format")
            }
            wanted.acmeAuthority = text
        }
        do throws(Problem) {
            if let domain { wanted.domain = try ClusterDomain.validated(domain) }
            try wanted.acme(replacing: nil)?.validate()
        } catch {
            throw CLIError.usage(error.detail, hint: error.hint)
        }
        return wanted
    }
}
