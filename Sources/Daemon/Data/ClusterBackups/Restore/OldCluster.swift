// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import FoundationEssentials
internal import HTTPClient
internal import Model
internal import Store

/// Finds a node of the backed-up cluster that still runs. Such a node may be cut off from the target.
struct OldCluster: Sendable {
    private static let client: HTTPClient = HTTPClient(transfersMax: 64)
    private static let limits: HTTPLimits = HTTPLimits(
        connect: .seconds(2), total: .seconds(3), stall: .seconds(3), bodyBytesMax: 64 << 10)

    let id: String
    private let nodes: [NodeRow]
    private let authorities: String

    init(_ old: StateView) throws {
        id = try old.meta().clusterID
        nodes = Array(try old.nodes().filter { !$0.apiAddress.isEmpty }.prefix(64))
        authorities = try old.authorities().filter { $0.phase != .gone }.map(\.certificate).joined(separator: "\n")
    }

    /// A new machine may have an old address, so only the old certificate authority and ID count.
    func runningNode() async -> NodeRow? {
        guard !authorities.isEmpty else { return nil }
        return await withTaskGroup(of: NodeRow?.self) { group in
            defer { group.cancelAll() }
            for node in nodes { group.addTask { await answers(node) ? node : nil } }
            for await case let node? in group { return node }
            return nil
        }
    }

    private func answers(_ node: NodeRow) async -> Bool {
        let request: HTTPRequest = HTTPRequest(
            url: "https://\(node.apiAddress)\(SecurityAPI.authority.description.path)", limits: Self.limits,
            followsRedirects: false, trust: .authority(authorities))
        // A lost node fails in many ways, and none of them is an error here.
        guard let reply = try? await Self.client.send(request) else { return false }
        return (try? JSON.decode(AuthorityView.self, from: Data(reply.body)))?.clusterId == id
    }
}
