// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Orchestrator
internal import Raft
internal import Store

/// Calls about a node's network.
enum NetworkCall: NodeCall {
    /// The addresses its links have.
    case addresses
    /// The ways from it to all others, tried out.
    case probe
    /// What stands in the way of its containers' traffic, as it knows.
    case obstacles
    /// Those of these ports another program listens on there. From feature level 5 on.
    case portsInUse([PublishedPort])
    /// To which of these addresses of tasks there are open connections, as far as it sees them.
    case connected([IPv4Address])
    /// What its name server was asked in vain.
    case lookups

    struct Answer: Codable, Sendable {
        var addresses: [TaskID: IPv4Address]?
        var paths: [PathDiagnosis]?
        var obstacles: [Reason]?
        var trial: TrafficTrial?
        var ports: [PublishedPort]?
        var connected: [IPv4Address]?
        var lookups: NameLookups?
    }
}

extension NetworkCall {
    /// For a probe's packets to come back.
    static let probeLimit = Duration.milliseconds(1_500)
    /// For each check that a node runs alone.
    private static let trialLimit = Duration.milliseconds(500)

    static func register(
        with calls: NodeCalls, networking: any Networking, names: any NameService, repair: NetworkRepair
    ) {
        calls.register(Self.self) { [own = calls.own, state = calls.state] call, _ in
            switch call {
            case .addresses: return Answer(addresses: try await networking.addresses())
            case .obstacles: return Answer(obstacles: repair.obstacles)
            case .lookups: return Answer(lookups: names.lookups())
            case .probe:
                async let trial = networking.tryTraffic(within: trialLimit)
                let remotes = try await state.read { try $0.remoteNodes(of: own) }
                let paths = remotes.isEmpty ? [] : try await networking.probe(remotes, within: probeLimit)
                return Answer(paths: paths, obstacles: repair.obstacles, trial: try await trial)
            case .portsInUse(let ports): return Answer(ports: await networking.portsInUse(ports))
            case .connected(let addresses): return Answer(connected: try await networking.connected(among: addresses))
            }
        }
    }
}
