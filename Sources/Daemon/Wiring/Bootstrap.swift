// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Glibc
internal import Logging
internal import Model
internal import NodeUpgrade
internal import Programs
internal import Raft
internal import Replication
internal import ServiceLifecycle
internal import Store

/// Brings the state up to date with this node, once the log has a leader: the cluster itself when it is new, then this node's
/// row.
struct Bootstrap: Service {
    let core: CoreOwner
    let state: StateMachine
    let log: Logger
    /// Nil for a node that came to its cluster by a token.
    let cluster: InitializeCluster?
    /// Address ranges that replace those of the state, and with them this node's subnet; nil when they stay.
    let ranges: AddressRanges?
    /// Nil unless this cluster was made from one that lost its quorum.
    let succession: SucceedCluster?
    let node: NodeRow
    /// Nil in a cluster, where the address changes only on request.
    let standalone: NodeIdentity?

    func run() async throws {
        do {
            try await updateState()
        } catch is CancellationError {
            // The daemon was stopped just after its start, which is not a failure. The next start makes these changes.
        }
    }

    private func updateState() async throws {
        try await cancelWhenGracefulShutdown {
            if let cluster { try await propose(.initializeCluster(cluster)) }
            if let succession { try await propose(.succeedCluster(succession)) }
            let known = try await state.read { try $0.nodes() }.first { $0.id == node.id }
            // A daemon on trial keeps the old version in its row. The feature level then cannot rise, whoever leads,
            // while the old program may still have to take the node back.
            if UpgradeProcess.isOnTrial, known != nil { return try await gracefulShutdown() }
            if known?.facts != node.facts { try await propose(.putNode(node)) }
            if let ranges { try await propose(.setNetwork(SetNetwork(ranges: ranges))) }
            Thread.spawn { ProgramPages.release() }
            if let standalone { try await followAddress(of: standalone) }
            // A service that returns ends the group.
            try? await gracefulShutdown()
        }
    }

    /// Apps start without waiting for the network at boot, so the machine may get its address later. It may also get
    /// another one from DHCP.
    private func followAddress(of identity: NodeIdentity) async throws {
        var address: String = node.address
        // Ends with the node.
        while await Clock.tick(every: .seconds(5)) {
            // Listing the interfaces is slow on a node with many containers.
            let isChosenBack: Bool =
                identity.standaloneAddress.map { $0 != address && !HostAddresses.lacks($0) } ?? false
            guard isChosenBack || address == HostAddresses.loopback || HostAddresses.lacks(address) else { continue }
            let current: String = identity.address
            // The subnet in `node` is outdated if the ranges have changed.
            guard current != address, var row = try await state.read({ try $0.node(identity.id) }) else { continue }
            (row.address, address) = (current, current)
            try await propose(.putNode(row))
        }
    }

    private func propose(_ change: Change) async throws {
        while true {
            do {
                try await core.propose(change, as: .duty("node registration"), deadline: .seconds(10))
                return
            } catch let problem as Problem {
                guard [.noLeader, .busy, .timeout, .noSpace].contains(problem.code) else {
                    throw DaemonError(
                        "cannot register this node in the cluster state: \(problem.detail)", hint: problem.hint)
                }
                try await Task.sleep(for: .milliseconds(5))
            }
        }
    }
}

extension NodeRow {
    /// This node as the cluster is to know it.
    /// - Parameter cluster: nil for a node that is alone.
    init(ofThisMachine identity: NodeIdentity, _ cluster: PeerConfiguration?, subnet: IPv4Subnet) {
        self.init(
            id: identity.id, name: identity.name, member: identity.member,
            address: cluster?.own.address.host ?? identity.address,
            peerAddress: cluster.map { "\($0.own.address)" } ?? "",
            apiAddress: cluster?.api.map { "\($0)" } ?? "", subnet: subnet,
            cpuMillis: max(1, sysconf(Int32(_SC_NPROCESSORS_ONLN))) * 1000,
            memoryBytes: NodeMemory.read().totalBytes,
            version: BuildInfo.version)
    }
}
