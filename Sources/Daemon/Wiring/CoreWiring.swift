// SPDX-License-Identifier: Apache-2.0
internal import ClusterMembership
internal import NodeAgent
internal import Orchestrator
internal import Replication
internal import Secrets
internal import Standby
internal import Store
internal import WebRouting

// Connects the core of a node to its effects.
extension Services {
    /// Carries out what the core decides about this node, and tells it what came of that.
    func startCore(
        _ peers: Peers?, _ files: GivenFiles, _ sockets: any SocketProvider, _ web: WebObstacles
    ) -> (agent: Agent, publisher: Publisher, release: EndpointRelease) {
        let (core, coreFailure) = (core, coreFailure)
        let (duties, follower) = (peers?.duties, peers?.follower)
        var gated: Effects = effects
        gated.volumes = standbyHost.volumes(forContainers: true)
        let publisher = Publisher(
            networking: effects.networking, names: effects.names, log: log,
            proxied: { web.addresses(inUseBefore: $0) },
            hasSharedIPv6: { follower?.hasSharedIPv6 ?? true },
            done: { index in
                core.programmed(index)
                follower?.isInForce(index)
            })
        let agent = Agent(
            effects: gated, files: files, sockets: sockets, publisher: publisher, log: log,
            report: { core.observed($0) })
        follower?.onSharedIPv6 { publisher.refresh() }
        follower?.reportProxy { web.index }
        let release = EndpointRelease(duties: duties, log: log, released: { core.released($0) })
        core.start(
            CoreOwner.Sinks(
                perform: { agent.perform($0) },
                publish: { publisher.publish($0, $1) },
                inForce: {
                    publisher.confirm($0)
                    follower?.isInForce($0)
                }, release: { release.want($0) },
                nodes: {
                    duties?.nodesChanged()
                    follower?.nodesChanged()
                },
                fail: { coreFailure.report($0) }))
        return (agent, publisher, release)
    }

    /// Nil in a cluster, and where nobody asked for the API over TLS.
    func loneAuthority() async throws -> LoneAuthority? {
        guard cluster == nil else {
            try LoneAuthority.remove(from: configuration.dataDirectory)
            return nil
        }
        guard configuration.listen != nil else { return nil }
        return try await LoneAuthority(identity, dataDirectory: configuration.dataDirectory, log: log)
    }

    func membership(_ peers: Peers?, _ lone: LoneAuthority?, _ endpoint: NodeEndpoint?) -> NodeMembership {
        NodeMembership(
            dataDirectory: configuration.dataDirectory, cluster: cluster, duties: peers?.duties,
            isRemoved: { [removal] in removal.isKnown },
            overlayCondition: { [follower = peers?.follower] in follower?.condition },
            restart: { [restart] in restart.request() }, listen: configuration.listen, loneAuthority: lone?.authority,
            configuredAddress: configuration.advertise?.description, endpoint: endpoint)
    }

    func bootstrap(_ addresses: AddressPlan) -> Bootstrap {
        Bootstrap(
            core: core, state: state, log: log,
            cluster: identity.joined == nil
                ? InitializeCluster(clusterID: identity.clusterID, ranges: addresses.ranges, level: .newest) : nil,
            ranges: addresses.isMoving ? addresses.ranges : nil,
            succession: identity.formerClusterID.map {
                SucceedCluster(clusterID: identity.clusterID, previousClusterID: $0)
            },
            node: NodeRow(ofThisMachine: identity, cluster, subnet: addresses.subnet),
            standalone: cluster == nil ? identity : nil)
    }
}
