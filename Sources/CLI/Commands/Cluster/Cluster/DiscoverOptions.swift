// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model
internal import Parse

extension DiscoverRequest.Method: ExpressibleByArgument {}

/// The flags of `cluster join` that find the cluster by DNS SRV or mDNS.
struct DiscoverOptions: ParsableArguments {
    @Flag(help: "Find the cluster by DNS SRV or mDNS, and ignore the addresses in the token.")
    var discover: Bool = false
    @Option(
        "Look up the SRV record _hivemind._tcp.DOMAIN (default: this machine's search domains).", valueName: "domain")
    var discoverDomain: String?
    @Option("Use only this method (default: both, or srv with a domain).", valueName: "method")
    var discoverMethod: DiscoverRequest.Method?
    @Option("Keep searching for this long (default: 10s).", valueName: "duration") var discoverTimeout: String?
    @Option("DNS server for the SRV record (default: this machine's).", valueName: "address[:port]")
    var dnsServer: String?
    @Option("Join only this cluster, if several have the token's CA.", valueName: "id") var clusterId: String?

    /// - Returns: the token with the discovered addresses in place of its own; unchanged without `--discover`.
    func token(_ text: String, _ client: Client, _ output: Output) async throws -> String {
        guard discover else {
            let options: [String?] = [discoverDomain, discoverMethod?.rawValue, discoverTimeout, dnsServer, clusterId]
            guard options.allSatisfy({ $0 == nil }) else {
                throw CLIError.usage("the discovery options require --discover", hint: "add --discover")
            }
            return text
        }
        let token: JoinToken = try checkingUsage { try JoinToken(text) }
        var request: DiscoverRequest = DiscoverRequest(caDigest: Hexadecimal.text(token.digest))
        request.method = discoverMethod
        request.domain = discoverDomain
        request.dnsServer = dnsServer
        request.clusterId = clusterId
        let found: DiscoveredCluster = try await search(request, client, output.terminal)
        if let clusterId, let id = found.id, id != clusterId {
            throw CLIError(
                .conflict, "this node already belongs to cluster `\(id)`",
                hint: "leave that cluster first: hivemind cluster leave")
        }
        let moved: JoinToken? = JoinToken(
            identity: token.identity, secret: token.secret, digest: token.digest, addresses: found.addresses)
        guard let moved else { return text }
        output.note("found the token's cluster at \(found.addresses.joined(separator: ", "))")
        return moved.text
    }

    private func search(_ request: DiscoverRequest, _ client: Client, _ terminal: Terminal) async throws
        -> DiscoveredCluster
    {
        let patience: Int64 = try DurationParser.milliseconds(discoverTimeout ?? "10s", flag: "--discover-timeout")
        let end: Duration = terminal.elapsed() + Duration.milliseconds(patience)
        while true {
            do { return try await client.call(NodeDiscoveryAPI.discover, body: request).value } catch {
                let isLate: Bool = terminal.elapsed() + Duration.seconds(1) >= end
                guard error.hasExit(.notFound), !isLate else { throw error }
            }
            try await terminal.sleep(Duration.seconds(1))
        }
    }
}
