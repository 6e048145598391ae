// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Raft
internal import Store

/// Calls about a node's web proxy and the certificates of routes.
enum WebCall: NodeCall {
    /// The certificate, with its key, that the cluster has for this domain.
    case webCertificate(String)
    /// What is in the way of web routes there, and whether this one is served.
    case webState
    /// How many requests of these routes its web proxy has passed on until this moment.
    case forwarded(Set<WebAddress>)

    struct Answer: Codable, Sendable {
        var secret: SecretBytes?
        var web: [WebObstacle]?
        var forwarded: [ForwardedCount]?
    }
}

/// Requests of a route that went on to one of its goals, since the daemon began.
struct ForwardedCount: Codable, Sendable {
    var address: WebAddress
    /// Place among the `goals` of the route.
    var goal: Int
    var requests: Int64
}

extension WebCall {
    static func register(with calls: NodeCalls, networking: any Networking, obstacles: WebObstacles) {
        calls.register(Self.self) { [state = calls.state, files = calls.files] call, _ in
            switch call {
            case .webState: return Answer(web: obstacles.all)
            case .webCertificate(let domain): return Answer(secret: try await certificate(of: domain, state, files))
            case .forwarded(let routes):
                let traffic: [WebTraffic] = await networking.webTraffic()
                let counts: [ForwardedCount] = traffic.filter { routes.contains($0.address) }.map {
                    ForwardedCount(address: $0.address, goal: $0.source.goal, requests: $0.forwarded)
                }
                return Answer(forwarded: counts)
            }
        }
    }

    private static func certificate(of domain: String, _ state: StateMachine, _ files: ClusterFiles) async throws
        -> SecretBytes
    {
        let row = try await state.read { try $0.webCertificates().first { $0.name == domain } }
        // What signs others, and the account's key, stay with those who vote.
        guard let row, row.source == .local || row.source == .acme else {
            throw Problem(.notFound, "there is no certificate of \(Validation.shown(domain))")
        }
        return try WebCertificates.open(row, domain, files)
    }

}
