// SPDX-License-Identifier: Apache-2.0
package import Model
package import Orchestrator
internal import Raft
package import Replication
package import Store

/// Calls about a node's web proxy and the certificates of routes.
package enum WebCall: NodeCall {
    /// The certificate, with its key, that the cluster has for this domain.
    case webCertificate(String)
    /// What is in the way of web routes there, and whether this one is served.
    case webState
    /// How many requests of these routes its web proxy has passed on until this moment.
    case forwarded(Set<WebAddress>)
    /// The requests and 5xx answers of every route that has had a request.
    case routeErrors

    package struct Answer: Codable, Sendable {
        package var secret: SecretBytes?
        package var web: [WebObstacle]?
        /// The proxy serves the state up to this index.
        package var webIndex: UInt64?
        package var forwarded: [ForwardedCount]?
        package var errors: [RouteErrors.Count]?
    }
}

/// Requests of a route that went on to one of its goals, since the daemon began.
package struct ForwardedCount: Codable, Sendable {
    package var address: WebAddress
    /// Place among the `goals` of the route.
    package var goal: Int
    package var requests: Int64
}

extension WebCall {
    package static func register(with calls: NodeCalls, networking: any Networking, obstacles: WebObstacles) {
        calls.register(Self.self) { [state = calls.state, files = calls.files] call, _ in
            switch call {
            case .webState:
                let index: UInt64 = obstacles.index
                return Answer(web: obstacles.all, webIndex: index)
            case .webCertificate(let domain): return Answer(secret: try await certificate(of: domain, state, files))
            case .forwarded(let routes):
                let traffic: [WebTraffic] = await networking.webTraffic()
                let counts: [ForwardedCount] = traffic.filter { routes.contains($0.address) }.map {
                    ForwardedCount(address: $0.address, goal: $0.source.goal, requests: $0.forwarded)
                }
                return Answer(forwarded: counts)
            case .routeErrors:
                let traffic: [WebTraffic] = await networking.webTraffic().filter { $0.requests > 0 }
                let counts: [RouteErrors.Count] = Dictionary(grouping: traffic, by: \.address).map { address, goals in
                    RouteErrors.Count(
                        address: address, requests: goals.reduce(0) { $0 + $1.requests },
                        errors: goals.reduce(0) { $0 + $1.errors })
                }
                return Answer(errors: counts)
            }
        }
    }

    /// Asks all nodes for `webState`, and waits for those whose proxies have not loaded the state at `index` yet.
    package static func states(_ calls: NodeCalls, at index: UInt64, within limit: Duration) async throws
        -> [(node: NodeRow, answer: Result<Answer, any Error>)]
    {
        let end: ContinuousClock.Instant = .now + limit
        while true {
            let answers = try await calls.askAll(WebCall.webState, deadline: .seconds(3))
            let isBehind: Bool = answers.contains { (try? $1.get().webIndex) ?? index < index }
            guard isBehind, ContinuousClock.now < end else { return answers }
            try await Task.sleep(for: .milliseconds(100))
        }
    }

    private static func certificate(of domain: String, _ state: StateMachine, _ files: ClusterFiles) async throws
        -> SecretBytes
    {
        let row = try await state.read { try $0.webCertificates().first { $0.name == domain } }
        // What signs others, and the account's key, stay with those who vote.
        guard let row, row.source == .local || row.source == .acme else {
            throw Problem(.notFound, "no certificate for \(Validation.shown(domain))")
        }
        return try WebCertificates.open(row, domain, files)
    }

}
