// SPDX-License-Identifier: Apache-2.0
internal import Discovery
internal import Model
internal import Replication

/// The addresses that one discovery method found. None of them is trusted yet.
struct LookupResult: Sendable {
    static let addressesMax: Int = 64

    var addresses: [LookupSocket.Address] = []
    /// Why the method found nothing, or less than was advertised.
    var faults: [String] = []
}

/// Looks up `_hivemind._tcp.DOMAIN`. Blocks for at most five seconds.
final class SRVLookup {
    static let service: String = "_hivemind._tcp"

    private let domains: [String]
    private let client: DNSClient

    init(domains: [String], servers: [LookupSocket.Address]) {
        self.domains = domains
        client = DNSClient(servers: servers, limit: .seconds(4))
    }

    func run() -> LookupResult {
        guard !domains.isEmpty else { return LookupResult(faults: ["SRV: this machine has no DNS search domain"]) }
        var result: LookupResult = LookupResult()
        for domain in domains {
            let name: String = "\(Self.service).\(domain)"
            do { try add(name, to: &result) } catch { result.faults.append("SRV \(name): \(failureText(error))") }
        }
        return result
    }

    private func add(_ name: String, to result: inout LookupResult) throws {
        let answer: ServiceMessage = try client.query(name, ServiceMessage.serviceType)
        var targets: [(priority: UInt16, port: UInt16, name: String)] = []
        for record in answer.answers {
            // The target "." means that the domain has no such service.
            if case .service(let priority, let port, let target) = record.value, !target.isEmpty {
                targets.append((priority, port, target))
            }
        }
        guard !targets.isEmpty else { throw Problem(.notFound, "no such record") }
        for target in targets.sorted(by: { $0.priority < $1.priority }).prefix(LookupResult.addressesMax) {
            var hosts: [IPv4Address] = answer.additionals.filter { $0.name == target.name }.hosts
            do {
                if hosts.isEmpty { hosts = try client.query(target.name, ServiceMessage.addressType).answers.hosts }
                guard !hosts.isEmpty else { throw Problem(.notFound, "no IPv4 address") }
            } catch { result.faults.append("SRV target \(Validation.shown(target.name)): \(failureText(error))") }
            result.addresses += hosts.map { LookupSocket.Address(host: $0, port: target.port) }
        }
    }
}
