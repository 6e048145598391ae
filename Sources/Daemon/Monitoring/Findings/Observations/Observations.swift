// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// The nodes' reports for one question.
package struct Observations: Sendable {
    /// The nodes that answered.
    package var nodes: [NodeID: NodeObservation] = [:]
    /// The nodes that were asked and did not answer.
    package var silent: Set<NodeID> = []
    /// The node that asked, and for how long it has known no leader.
    package var asker: NodeID?
    package var leaderlessMilliseconds: Int64?
    /// The routes to the examined apps, with their state.
    package var routes: [WebRouteView] = []
    /// The running rollouts of the examined apps.
    package var rollouts: [ObjectKey: RolloutView] = [:]
    /// Why the leader found no node for a task; empty on other nodes.
    package var placements: [ObjectKey: Reason] = [:]
    /// The leader's failing background work.
    package var controllerFailures: [ControllerFailure] = []

    package init() {}
}

/// The tasks and apps that one node must inspect.
package struct ObservationRequest: Hashable, Codable, Sendable {
    /// Its tasks of the examined apps. Some may have ended.
    package var tasks: [TaskID]
    /// Its tasks of the apps that these call. It reads no logs of them.
    package var callees: [TaskID]
    /// The examined apps, also those without a task on it.
    package var apps: [ObjectKey]

    package init(tasks: [TaskID], callees: [TaskID], apps: [ObjectKey]) {
        self.tasks = tasks
        self.callees = callees
        self.apps = apps
    }
}

/// The report of one node. Fields that later versions add must be optional.
package struct NodeObservation: Codable, Sendable {
    package var logs: [TaskID: [TaskLogLine]] = [:]
    /// Each is nil if reading it took too long.
    package var network: NetworkObservation?
    package var containers: ContainerObservation?
    /// Firewall rules and settings that block the traffic of its containers.
    package var obstacles: [Reason] = []
    package var lookups: NameLookups?
    /// Published ports that another program on the node uses.
    package var takenPorts: [PublishedPort] = []
    /// Why its proxy cannot serve routes.
    package var webObstacles: [WebObstacle]?
    /// Set if its disk is too full to store changes.
    package var diskCondition: String?
    /// The file system of its data directory.
    package var disk: Disk?
    /// Milliseconds by which its system clock is ahead of the trusted time; nil if they agree.
    package var clockSkew: Int64?

    package struct Disk: Codable, Sendable {
        package var freeBytes: Int64
        package var totalBytes: Int64
        /// About how many bytes each task has added.
        package var writers: [TaskID: Int64]?

        package init(freeBytes: Int64, totalBytes: Int64) {
            self.freeBytes = freeBytes
            self.totalBytes = totalBytes
        }
    }

    package init() {}
}
