// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Images
package import Logging
package import Model
package import Replication
internal import Store

/// Raises and ends the alert for this node's own disk. It runs on every node.
package struct DiskWatcher: NodeLoop {
    private let node: NodeID
    private let core: CoreOwner
    private let disk: NodeDisk
    private let log: Logger
    private var filling: DiskFilling = DiskFilling()

    package init(node: NodeID, core: CoreOwner, disk: NodeDisk, log: Logger) {
        self.node = node
        self.core = core
        self.disk = disk
        self.log = log
    }

    package var pace: Pace { .tick(AlertWatcher.interval) }

    package func report(_ error: any Error) {
        log.debug("cannot evaluate the disk's alert rule", metadata: ["error": "\(error)"])
    }

    package mutating func round() async throws -> Wake {
        let (name, known, off) = try await core.state.read { [node] view in
            (try view.node(node)?.name, try view.alerts(), try view.alertRulesOff())
        }
        guard let name, let room = disk.room, !off.contains(DiskFilling.rule) else { return .onTimer }
        let lasting = known.first { $0.alert.rule == DiskFilling.rule && $0.alert.name == name && $0.endedAt == nil }
        guard let change = filling.next(room, node: name, known: lasting?.alert, now: Clock.now()) else {
            return .onTimer
        }
        try await core.propose(.changeAlerts(change), as: .duty("disk alert"), deadline: .seconds(5))
        return .onTimer
    }
}
