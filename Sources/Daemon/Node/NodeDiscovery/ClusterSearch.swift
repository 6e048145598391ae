// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
internal import Discovery
internal import FeatureAPI
internal import FoundationEssentials
internal import HTTPClient
internal import Model
internal import Replication
internal import X509

/// One search for the cluster of a join token. Anyone can answer DNS or mDNS, so only the CA identifies a node.
struct ClusterSearch: Sendable {
    private static let limits: HTTPLimits = HTTPLimits(
        connect: .seconds(3), total: .seconds(4), stall: .seconds(4), bodyBytesMax: 64 << 10)

    private let request: DiscoverRequest
    private let domain: String?
    private let server: LookupSocket.Address?

    init(_ request: DiscoverRequest) throws {
        self.request = request
        domain = try request.domain.map { try Self.domain($0) }
        server = try request.dnsServer.map { try Self.server($0) }
        guard request.method != .mdns || (domain == nil && server == nil) else {
            throw Problem(
                .badRequest, "mDNS uses neither a domain nor a DNS server", hint: "remove them, or use the method srv")
        }
    }

    func run() async throws -> DiscoveredCluster {
        async let bySRV: LookupResult = Thread.value { lookUpSRV() }
        async let byMDNS: LookupResult = Thread.value { lookUpMDNS() }
        let results: [LookupResult] = await [bySRV, byMDNS]
        var addresses: [String] = []
        for result in results {
            for address in result.addresses.prefix(LookupResult.addressesMax).map(\.description)
            where !addresses.contains(address) { addresses.append(address) }
        }
        let client: HTTPClient = HTTPClient(transfersMax: 2 * LookupResult.addressesMax)
        let candidates: [ClusterChoice.Candidate] = await addresses.concurrentMap { address in
            ClusterChoice.Candidate(address: address, identity: await identify(address, client))
        }
        return try ClusterChoice.choose(candidates, clusterID: request.clusterId, faults: results.flatMap(\.faults))
    }

    private func lookUpSRV() -> LookupResult {
        guard request.method != .mdns else { return LookupResult() }
        let system: SystemResolver = SystemResolver(path: "/etc/resolv.conf")
        let servers: [LookupSocket.Address] = system.servers.compactMap { try? Self.server($0) }
        return SRVLookup(domains: domain.map { [$0] } ?? system.searchDomains, servers: server.map { [$0] } ?? servers)
            .run()
    }

    private func lookUpMDNS() -> LookupResult {
        guard request.method != .srv, domain == nil, server == nil else { return LookupResult() }
        return MDNSLookup.run(on: HostAddresses.external().prefix(32).compactMap { IPv4Address($0) })
    }

    private func identify(_ address: String, _ client: HTTPClient) async -> ClusterChoice.Identity {
        func read(_ trust: HTTPRequest.Trust) async throws -> AuthorityView {
            let url: String = "https://\(address)/v1/authority"
            let reply: HTTPResponse = try await client.send(
                HTTPRequest(url: url, limits: Self.limits, followsRedirects: false, trust: trust))
            return try JSON.decode(AuthorityView.self, from: Data(reply.body))
        }
        do {
            for text in try await read(.unverified).authorities.prefix(4)
            where CertificateAuthority.id(of: try Certificate(pemEncoded: text)) == request.caDigest {
                // The CA's certificate is public. Only a TLS handshake proves that the server is a node.
                return .matching(cluster: try await read(.authority(text)).clusterId)
            }
            return .otherAuthority
        } catch let error as HTTPError {
            return .failed(error.code == .tls ? "it has no certificate from the token's CA" : error.message)
        } catch { return .failed("it is not a Hivemind node") }
    }

    private static func domain(_ text: String) throws -> String {
        let name: String = (text.hasSuffix(".") ? String(text.dropLast()) : text).lowercased()
        let prefix: String = "\(SRVLookup.service)."
        let domain: String = name.hasPrefix(prefix) ? String(name.dropFirst(prefix.count)) : name
        let isValid: Bool = domain.parts(between: ".").allSatisfy { label in
            (1...63).contains(label.count)
                && label.allSatisfy { $0.isASCIIAlphanumeric(or: "-_") }
        }
        guard isValid, domain.count + prefix.count <= 253 else {
            throw Problem(
                .badRequest, "invalid domain \(Validation.shown(text))", hint: "use a name such as prod.example.com")
        }
        return domain
    }

    private static func server(_ text: String) throws -> LookupSocket.Address {
        let parts: [Substring] = text.parts(between: ":", maxSplits: 1)
        guard let host = IPv4Address(parts[0]), let port = parts.count == 2 ? UInt16(parts[1]) : 53, port > 0 else {
            throw Problem(
                .badRequest, "invalid DNS server \(Validation.shown(text))",
                hint: "use an IPv4 address with an optional port, such as 10.0.0.2 or 10.0.0.2:8600")
        }
        return LookupSocket.Address(host: host, port: port)
    }
}
