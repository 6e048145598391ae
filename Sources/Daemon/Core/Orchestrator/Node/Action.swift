// SPDX-License-Identifier: Apache-2.0
public import Model

/// One step the reconciler asks its node's agent for. Actions of one task never overlap; each may be repeated.
public enum Action: Hashable, Sendable {
    /// Image, volumes, network, container: in that order, each step idempotent. `discard` names containers of earlier
    /// attempts, removed before the new one is made.
    case start(StartRequest)
    /// Gives up a start under way; its end is reported as a failed start.
    case cancelStart(TaskID)
    case stop(TaskID, ContainerID, signal: String?, timeoutMilliseconds: Int)
    /// Freezes the processes of a container, or lets them go on.
    case pause(TaskID, ContainerID, Bool)
    /// Gives a container that runs the files it would start with now, then its service's signal. `index` comes back with the answer.
    case reload(StartRequest, index: UInt64)
    /// Asks whether a container answers; also while it is told to stop.
    case probe(TaskID, ProbeRequest)
    /// Removes containers of earlier attempts.
    case discard([ContainerID])
    /// Removes everything a task has on this node but its logs. The containers may be those of its members.
    case clean(TaskID, [ContainerID])
    /// Like `clean`, but keeps the file system for the next run or the next task of the replica.
    case release(TaskID, [ContainerID])
    case forgetLogs(TaskID)
    case deleteVolume(ObjectKey)
    /// Lists what is on the node. `token` comes back with the answer.
    case takeInventory(token: UInt64)
}

public struct StartRequest: Hashable, Sendable {
    public var task: TaskID
    public var attempt: Int
    public var app: ObjectKey
    public var service: ServiceSpec
    /// Its own, or that of the task whose network it has.
    public var address: IPv4Address
    /// That task; nil for a network of its own.
    public var networkOf: TaskID?
    /// The container whose IPC or PID namespace it joins.
    public var hostContainer: ContainerID?
    public var discard: [ContainerID]
    /// The task whose files and host name it has.
    public var origin: TaskID
    /// Whether it starts without the files of the container before it.
    public var isFresh: Bool

    public var container: ContainerID { ContainerID(task: task, attempt: attempt) }
}

/// What the agent saw.
public enum Observation: Hashable, Sendable {
    case inventory(Inventory)
    /// The start waits for a pull, which has made progress.
    case pulling(TaskID, attempt: Int, PullProgress)
    /// The start got as far as making the container.
    case starting(TaskID, attempt: Int)
    case started(TaskID, attempt: Int, StartedContainer)
    case startFailed(TaskID, attempt: Int, Reason)
    case exited(ContainerID, ExitStatus)
    case probed(ContainerID, ProbeResult)
    /// Tasks with these addresses have just refused a connection.
    case refusing(Set<IPv4Address>)
    /// Its processes are frozen, or go on.
    case paused(ContainerID, Bool)
    case pauseFailed(ContainerID, Bool, Reason)
    case reloaded(ContainerID, index: UInt64)
    case reloadFailed(ContainerID, Reason)
    /// Its servers have answered, or the time for it is over.
    case idle(ContainerID)
    /// A process of it was ended for want of memory.
    case outOfMemory(ContainerID, at: Timestamp)
    case stopped(TaskID, ContainerID)
    case stopFailed(TaskID, ContainerID, Reason)
    case cleaned(TaskID)
    case cleanFailed(TaskID, Reason)
    case volumeDeleted(ObjectKey)
    case volumeDeleteFailed(ObjectKey, Reason)
    /// Events were missed: look at everything again.
    case resync
}

public struct Inventory: Hashable, Sendable {
    public var token: UInt64
    public var containers: [ObservedContainer]
    /// Tasks with a link to the network, or files their containers wrote.
    public var attached: [TaskID]
    public var logged: [TaskID]

    public init(token: UInt64, containers: [ObservedContainer], attached: [TaskID], logged: [TaskID]) {
        self.token = token
        self.containers = containers
        self.attached = attached
        self.logged = logged
    }
}
