// SPDX-License-Identifier: Apache-2.0
package import ContainerRuntime
internal import DaemonSupport
package import Replication

/// Lends the disk's reserve to the state, the Raft log and the web proxy when they cannot write.
package struct DiskGuard: NodeLoop {
    private let core: CoreOwner
    private let reserve: DiskReserve
    private let proxyLacksSpace: @Sendable () -> Bool

    package init(core: CoreOwner, reserve: DiskReserve, proxyLacksSpace: @escaping @Sendable () -> Bool) {
        (self.core, self.reserve, self.proxyLacksSpace) = (core, reserve, proxyLacksSpace)
    }

    package var pace: Pace { .tick(.seconds(1)) }

    package func round() async -> Wake {
        if core.logLacksSpace { await reserve.lend(for: .log) }
        if core.stateLacksSpace { await reserve.lend(for: .recovery) }
        if proxyLacksSpace() { await reserve.lend(for: .start) }
        await reserve.tend()
        return .onTimer
    }
}
