// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Console
internal import Model

/// Waits for a node that founds, joins or leaves a cluster: its daemon starts anew and does not answer for a moment.
enum Membership {
    struct Standing {
        /// Of the cluster.
        var id: String
        /// It lets others in.
        var isOpen: Bool
        /// It follows a leader and knows itself.
        var isReady: Bool
    }

    static let limitSeconds = 60

    /// - Parameter isLeaving: the node has no leader meanwhile, so it is asked what it knows itself. Otherwise only a leader's
    ///   word counts: an old state may name this node from an earlier membership.
    static func wait(
        _ client: Client, seconds: Int = limitSeconds, isLeaving: Bool = false,
        until: (Standing) -> Bool
    ) async throws {
        let terminal = Terminal.current
        let begun = terminal.elapsed()
        let end = begun + .seconds(seconds)
        let client = client.silent
        let consistency = isLeaving ? "local" : "linearizable"
        var last: (any Error)?
        while terminal.elapsed() < end {
            do {
                let cluster = try await client.call(ClusterAPI.get, query: [("consistency", consistency)])
                let status = try await client.call(SystemAPI.status)
                let nodes = try await client.call(NodeAPI.list)
                let own = nodes.value.items.first { $0.name == status.value.node }
                let authority = try await client.call(SecurityAPI.authority)
                let standing = Standing(
                    id: cluster.value.id,
                    isOpen: !authority.value.authorities.isEmpty && cluster.value.leader != nil && own != nil,
                    isReady: cluster.value.leader != nil && own?.state == "ready")
                if until(standing) { return }
                last = nil
            } catch {
                last = error
            }
            // A slow machine needs its processor for the node.
            let isSlow: Bool = terminal.elapsed() - begun > .seconds(5)
            try await terminal.sleep(.milliseconds(isSlow ? 250 : 20))
        }
        throw CLIError(
            .timeout, "the node did not become ready within \(seconds) s\(last.map { ": \($0)" } ?? "")",
            hint: "check the daemon's log, then run `hivemind cluster status`")
    }

    /// Creates a join token as soon as a new cluster can.
    static func firstToken(_ client: Client, cluster id: String, _ request: JoinTokenRequest) async throws
        -> JoinTokenView
    {
        let terminal = Terminal.current
        let end = terminal.elapsed() + .seconds(limitSeconds)
        while true {
            try await wait(client) { $0.id == id && $0.isOpen }
            do {
                return try await client.call(JoinTokenAPI.create, body: request).value
            } catch let error as CLIError
                where [.conflict, .connection].contains(error.exit) && terminal.elapsed() < end
            {
                // A node with --listen already has a certificate authority, so it can seem open before it has restarted.
                try await terminal.sleep(.milliseconds(100))
            }
        }
    }
}
