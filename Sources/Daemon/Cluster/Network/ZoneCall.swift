// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import DaemonSupport
package import Model
internal import Replication
internal import Store

/// Calls about a node's DNS server for the cluster domain.
package enum ZoneCall: NodeCall {
    case zoneStatus
    /// Whether it could listen on port 53 of this public address.
    case zonePortCheck(IPv4Address)

    package struct Answer: Codable, Sendable {
        /// Its answers reflect the state at this index.
        package var index: UInt64?
        package var proxyWorks: Bool?
        /// Why it cannot listen.
        package var fault: Reason?

        package init(index: UInt64? = nil, proxyWorks: Bool? = nil, fault: Reason? = nil) {
            self.index = index
            self.proxyWorks = proxyWorks
            self.fault = fault
        }
    }

    /// Rejects `serve_dns` if port 53 is taken on a node. A node that does not respond now is reported by `doctor` later.
    static func checkPorts(_ backend: NodeBackend) async throws {
        let entries = try await backend.state.read { view in
            try view.clusterDomain()?.servesDNS == true ? [] : try ZonePlan(domain: "", view).entries
        }
        for entry in entries where entry.node.liveness != .down {
            let call = ZoneCall.zonePortCheck(entry.address)
            guard let fault = try? await backend.calls.ask(call, ofAny: entry.node, deadline: .seconds(3)).fault else {
                continue
            }
            throw Problem(.portConflict, "node `\(entry.node.name)` \(fault.message)", hint: fault.hint).at("serve_dns")
        }
    }

    /// Waits until the nodes that respond serve the state that this node has, for at most 15 seconds.
    package static func waitForServers(_ backend: NodeBackend) async throws {
        let index = backend.appliedIndex
        let end = ContinuousClock.now + .seconds(15)
        var behind = try await backend.state.read { try ZonePlan(domain: "", $0).entries.map(\.node) }
        while !behind.isEmpty, ContinuousClock.now < end {
            let answers = await backend.calls.answers(to: ZoneCall.zoneStatus, of: behind, deadline: .seconds(2))
            behind = answers.filter { (try? $0.answer.get().index ?? 0) ?? index < index }.map(\.node)
            if !behind.isEmpty { try await Task.sleep(for: .milliseconds(250)) }
        }
    }
}
