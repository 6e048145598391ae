// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import HTTPClient
internal import Logging
package import Model
package import Raft
package import Store

/// Asks the known nodes whether another cluster has replaced this node's.
package struct SuccessorSearch: Sendable {
    /// Nodes asked in one round.
    static let askedMax: Int = 8
    private static let limits: HTTPLimits = HTTPLimits(
        connect: .seconds(1), total: .seconds(3), stall: .seconds(3), bodyBytesMax: 1 << 20)

    let clusterID: String
    let own: NodeID
    let log: Logger
    let client: HTTPClient = HTTPClient()
    /// The CA certificates of this node's cluster, as PEM.
    let authorities: @Sendable () -> [String]

    func find(from state: StateMachine, round: Int) async -> SuccessionView? {
        do {
            let (nodes, membership) = try await state.read { [own] in
                (try $0.nodes(seenFrom: own), try $0.meta().configuration.membership)
            }
            for address in Self.asked(nodes, membership, own: own, round: round) {
                guard !Task.isCancelled else { return nil }
                if let found = await ask(address), found.clusterId != clusterID { return found }
            }
        } catch {
            log.warning("cannot look for the successor of this cluster", metadata: ["error": "\(error)"])
        }
        return nil
    }

    /// Members of the log first, a survivor is one of them; of the others some each time. Pure.
    package static func asked(_ nodes: [NodeRow], _ membership: Membership, own: NodeID, round: Int) -> [String] {
        let others = nodes.filter { $0.id != own && !$0.apiAddress.isEmpty }.sorted { $0.member < $1.member }
        let ordered =
            others.filter { membership.contains($0.member) } + others.filter { !membership.contains($0.member) }
        guard ordered.count > askedMax else { return ordered.map(\.apiAddress) }
        let start = (round * askedMax) % ordered.count
        return (0..<askedMax).map { ordered[(start + $0) % ordered.count].apiAddress }
    }

    private func ask(_ address: String) async -> SuccessionView? {
        let path: String = "/v1/succession/\(clusterID)/\(own.raw)?version=\(BuildInfo.version)"
        for authority in authorities() {
            do {
                let answer = try await client.send(
                    HTTPRequest(
                        url: "https://\(address)\(path)", limits: Self.limits,
                        followsRedirects: false, trust: .authority(authority)))
                guard answer.status == 200 else { continue }
                return try JSON.decode(SuccessionView.self, from: Data(answer.body))
            } catch {
                log.debug(
                    "cannot query a node for the successor of this cluster",
                    metadata: ["address": "\(address)", "error": "\(error)"])
            }
        }
        return nil
    }
}
