// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Orchestrator
internal import Raft
package import Replication
internal import Store

/// Calls about a node's network.
package enum NetworkCall: NodeCall {
    /// The addresses its links have.
    case addresses
    /// The ways from it to all others, tried out.
    case probe
    /// What stands in the way of its containers' traffic, as it knows.
    case obstacles
    /// Those of these ports another program listens on there.
    case portsInUse([PublishedPort])
    /// To which of these addresses of tasks there are open connections, as far as it sees them.
    case connected([IPv4Address])

    package struct Answer: Codable, Sendable {
        package var addresses: [TaskID: IPv4Address]?
        package var paths: [PathDiagnosis]?
        package var obstacles: [Reason]?
        package var trial: TrafficTrial?
        package var ports: [PublishedPort]?
        package var connected: [IPv4Address]?
    }
}

extension NetworkCall {
    /// For a probe's packets to come back.
    package static let probeLimit = Duration.milliseconds(1_500)
    /// For each check that a node runs alone.
    private static let trialLimit = Duration.milliseconds(500)

    package static func register(
        with calls: NodeCalls, networking: any Networking, repair: NetworkRepair
    ) {
        calls.register(Self.self) { [own = calls.own, state = calls.state] call, _ in
            switch call {
            case .addresses: return Answer(addresses: try await networking.addresses())
            case .obstacles: return Answer(obstacles: repair.obstacles)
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
