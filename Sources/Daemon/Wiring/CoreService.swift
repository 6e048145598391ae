// SPDX-License-Identifier: Apache-2.0
internal import Raft
internal import Replication
internal import ServiceLifecycle

/// What the core needs done outside of its threads, from the start of the node to its end.
struct CoreService: Service {
    let core: CoreOwner
    let transport: PeerTransport?
    let compareInterval: Duration
    let snapshotInterval: Duration?

    func run() async throws {
        await cancelWhenGracefulShutdown {
            await withTaskGroup(of: Void.self) { group in
                group.addTask { await core.becomeCurrent() }
                group.addTask { await core.forwardOwn() }
                if let snapshotInterval { group.addTask { await core.scheduledSnapshots.run(every: snapshotInterval) } }
                if let transport {
                    group.addTask { await core.followLog(over: transport) }
                    group.addTask { await core.transfers.send(over: transport) }
                    group.addTask { await core.exchangeDigests() }
                    group.addTask { await core.compareStates(every: compareInterval) }
                }
            }
        }
        // Clients of the others go on at once, instead of after an election.
        if core.status.isLeader { _ = await core.handOver() }
    }
}
