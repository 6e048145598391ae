// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import ClusterAdmin
internal import DaemonSupport
internal import Discovery
internal import FoundationEssentials
package import HTTPAPI
internal import Model
internal import NodeDiscovery
internal import Orchestrator
internal import Replication
internal import Store

/// Follows the delegation of the cluster domain as a resolver would, for `route check` and `doctor`.
package struct ZoneCheck: Sendable {
    private let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    /// Empty for a domain outside the served zone.
    package func steps(for domain: String) async throws -> [WebRouteCheckView.Step] {
        typealias Step = WebRouteCheckView.Step
        guard let plan = try await plan(), CertificatePlan.isName(domain, in: plan.domain) else { return [] }
        let faults: [Delegation.Fault]
        do { faults = try await self.faults(plan) } catch {
            return [Step("delegation", passed: false, "cannot be checked: \(failureText(error))")]
        }
        guard faults.isEmpty else {
            return faults.map { Step("delegation", passed: !$0.isError, $0.message, hint: $0.hint) }
        }
        return [Step("delegation", passed: true, "`\(plan.domain)` is delegated to the nodes, and they answer")]
    }

    package func findings(for request: APIRequest) async throws -> [Finding] {
        guard request.caller.namespace == nil, let plan = try await plan() else { return [] }
        return try await faults(plan).map {
            // Finding `dns_delegation`: the delegation of the cluster domain is wrong, or port 53 does not answer.
            Finding(
                "dns_delegation", Finding.Object("domain", name: plan.domain), $0.message,
                severity: $0.isError ? .error : .warning, fix: Hint(text: $0.hint))
        }
    }

    private func plan() async throws -> ZonePlan? {
        try await backend.state.read { view in try view.servedZone().map { try ZonePlan(domain: $0, view) } }
    }

    /// - Throws: if the parent zone cannot be asked, and nothing else is wrong.
    private func faults(_ plan: ZonePlan) async throws -> [Delegation.Fault] {
        async let lookup = Thread.value { Result { try Delegation.lookUp(plan.domain) } }
        var faults: [Delegation.Fault] = []
        var listening: [ZonePlan.Entry] = []
        let answers = await backend.calls.answers(
            to: ZoneCall.zoneStatus, of: plan.entries.map(\.node), deadline: .seconds(2))
        for (entry, result) in zip(plan.entries, answers) {
            // A node that is down has a finding of its own, and resolvers use the others.
            guard let status = try? result.answer.get() else { continue }
            if let fault = status.fault {
                faults.append(
                    Delegation.Fault(message: "node `\(entry.node.name)` \(fault.message)", hint: fault.hint ?? ""))
            } else {
                listening.append(entry)
            }
        }
        let found = await lookup
        if case .failure = found, !faults.isEmpty { return faults }
        let delegation = try found.get()
        let delegated = Set(delegation.servers.values.joined())
        // NAT often does not lead a machine back to itself.
        let asked = listening.filter {
            delegated.contains($0.address)
                && ($0.node.id != backend.identity.id || !HostAddresses.lacks($0.address.description))
        }
        return delegation.faults(for: plan) + faults + (await Self.query(asked, for: plan.domain))
    }

    private static func query(_ entries: [ZonePlan.Entry], for domain: String) async -> [Delegation.Fault] {
        await withTaskGroup(of: Delegation.Fault?.self) { group in
            for entry in entries {
                for overTCP in [false, true] {
                    group.addTask { await Thread.value { query(entry, for: domain, overTCP: overTCP) } }
                }
            }
            return await group.reduce(into: []) { if let fault = $1 { $0.append(fault) } }.sorted {
                $0.message < $1.message
            }
        }
    }

    private static func query(_ entry: ZonePlan.Entry, for domain: String, overTCP: Bool) -> Delegation.Fault? {
        // Twice, because a single packet may be lost.
        let client = DNSClient(hosts: [entry.address, entry.address], limit: .seconds(3))
        let answer = try? client.query(domain, ServiceMessage.addressType, isRecursive: false, overTCP: overTCP)
        guard answer?.isAuthoritative != true else { return nil }
        let port = "\(overTCP ? "TCP" : "UDP") port 53"
        return Delegation.Fault(
            message: "node `\(entry.node.name)` does not answer for `\(domain)` on \(port) of \(entry.address)",
            hint: "open \(port) in the firewall in front of the node")
    }
}
