// SPDX-License-Identifier: Apache-2.0
internal import Model

/// What one node asks of another one, whoever leads. JSON, in a forwarded request.
enum NodeCall: Codable, Sendable {
    /// Begins to read what an app's tasks wrote there.
    case openLogs(LogsCall)
    /// The lines that follow, at most a page, after a second at the latest.
    case nextLogs(session: UInt64)
    /// The same, as text where that is quicker. From feature level 5 on.
    case nextLogText(session: UInt64)
    case closeLogs(session: UInt64)
    /// The addresses its links have.
    case addresses
    /// The ways from it to all others, tried out.
    case probe
    /// What stands in the way of its containers' traffic, as it knows.
    case obstacles
    /// Why containers cannot have devices that it has. From feature level 5 on.
    case hiddenDevices
    /// Where the data of volumes lies there, and how much it is if that is to be measured.
    case volumes(VolumesCall)
    /// Ways to and from a machine that wants to join.
    case knock(KnockCall)
    /// The sender votes: what opens the cluster's secrets, from a voter that holds it.
    case clusterKey
    /// Those of these ports another program listens on there. From feature level 5 on.
    case portsInUse([PublishedPort])
    /// What it has under this full reference. From feature level 5 on.
    case image(String)
    /// Images on their way there. From feature level 5 on.
    case pulls
    /// A signal for a container of a task there. From feature level 5 on.
    case signal(SignalCall)
    /// Logins of registries, for any node of the cluster. From feature level 5 on.
    case login(LoginCall)
    /// Opens a session into a container there. From feature level 5 on, like all of it.
    case openSession(SessionSpec)
    /// The same, for all files of a volume there.
    case openVolume(ObjectKey, FilePurpose)
    /// The same, for a file of a model in a volume there, from a place on.
    case openWeights(WeightsFile, of: ObjectKey, at: Int64)
    /// What is in a directory of a volume there.
    case listFiles(ObjectKey, path: String)
    /// Copies all files of a volume of any node into a new one there. The session ends when that is over.
    case cloneVolume(ObjectKey, into: ObjectKey)
    /// Backups of volumes there.
    case backups(VolumeBackupCall)
    case session(UInt64, SessionOrder)
    /// As `openLogs`, of any tasks there. From feature level 5 on.
    case selectLogs(SelectedLogsCall)
    /// A secret of one of the sender's tasks. From feature level 5 on.
    case secret(SecretCall)
    /// The certificate, with its key, that the cluster has for this domain.
    case webCertificate(String)
    /// What is in the way of web routes there, and whether this one is served.
    case webState
    /// What these tasks use there, measured for a second. From feature level 5 on, as what follows.
    case usage(Set<TaskID>)
    case processes(TaskID)
    /// To which of these addresses of tasks there are open connections, as far as it sees them.
    case connected([IPv4Address])
    /// How many requests of these routes its web proxy has passed on until this moment.
    case forwarded(Set<WebAddress>)
    case disk
    /// What nobody needs there.
    case leftovers(withVolumes: Bool)
    /// Removes those of these images that nobody needs.
    case removeImages(Set<String>)
    /// The history of what it and its tasks used.
    case metrics(MetricQuery)
    /// Address and headers of a log target, from a node that holds the cluster's key.
    case logTargetSettings(String)
    /// How far it is with sending its lines.
    case logProgress
    /// Sends a line to a log target.
    case tryLogTarget(String)
    /// Files of models. From feature level 5 on.
    case weights(WeightsCall)
    /// How far the running jobs are whose copies are there. From feature level 5 on, as what follows.
    case jobProgress
    /// What tasks of the sender wrote last, to be kept for it.
    case copyLogs(LogCopyCall)
    /// As `selectLogs`, of what is kept there for a node that is away.
    case copiedLogs(CopiedLogsCall)
    /// What its name server was asked in vain.
    case lookups
}

/// How a machine that wants to join is tried. It does its part at the same time.
struct KnockCall: Codable, Sendable {
    var address: IPv4Address
    /// Where it listens and answers with the nonce; empty where it cannot.
    var ports: [Int]
    /// 16 bytes, hexadecimal.
    var nonce: String
}

struct KnockAnswer: Codable, Sendable {
    /// Ports that could not be reached, with why.
    var closed: [Int: String]
    /// What came to the overlay's port.
    var heard: Knocks
    /// Why that could not be tried.
    var fault: String?
}

/// Requests of a route that went on to one of its goals, since the daemon began.
struct ForwardedCount: Codable, Sendable {
    var address: WebAddress
    /// Place among the `goals` of the route.
    var goal: Int
    var requests: Int64
}

struct SignalCall: Codable, Sendable {
    var container: ContainerID
    /// Normalised.
    var name: String
}

struct VolumesCall: Codable, Sendable {
    /// Volumes of that node alone.
    var keys: [ObjectKey]
    var isMeasured: Bool
}

struct VolumeFacts: Codable, Sendable {
    var key: ObjectKey
    var path: String
    var usedBytes: Int64?
    /// Another file system is mounted at the path.
    var isMount: Bool?
}

struct LogsCall: Codable, Sendable {
    var key: ObjectKey
    var filter: LogFilter
    /// Times up to which the reader knows the lines of a task.
    var resume: [TaskID: Timestamp]
}

struct SelectedLogsCall: Codable, Sendable {
    var selection: LogSelection
    /// Times up to which the reader knows the lines of a task.
    var resume: [TaskID: Timestamp]
}

/// What came of a call: a problem, or what its kind has.
struct NodeAnswer: Codable, Sendable {
    var problem: Problem?
    var session: UInt64?
    var lines: [AppLogLine]?
    /// Lines as newline-delimited JSON.
    var text: String?
    /// Nothing follows these lines.
    var isEnd: Bool?
    /// All lines that were stored have been said. Nil from a node of 0.1.0.
    var isCurrent: Bool?
    var addresses: [TaskID: IPv4Address]?
    var paths: [PathDiagnosis]?
    var obstacles: [Reason]?
    var trial: TrafficTrial?
    var knock: KnockAnswer?
    var volumes: [VolumeFacts]?
    /// Base32 of the cluster key.
    var key: String?
    var ports: [PublishedPort]?
    var image: HeldImage?
    var pulls: [PullProgress]?
    var login: RegistryLogin?
    /// Of `signal`: whether there was a process to get it.
    var isSignalled: Bool?
    /// Of `seal`.
    var sealed: String?
    var secret: SecretBytes?
    var web: [WebObstacle]?
    var usage: [TaskUsage]?
    var processes: [TaskProcess]?
    var connected: [IPv4Address]?
    var forwarded: [ForwardedCount]?
    var disk: NodeDiskView?
    var leftovers: [LeftoverView]?
    var metrics: [MetricSeries]?
    /// By the target's name.
    var logProgress: [String: LogTargetProgress]?
    var logTrial: LogTargetTrial?
    var weights: WeightsAnswer?
    var backups: [SeenBackups]?
    var files: VolumeFilesView?
    var jobProgress: [SaidProgress]?
    /// Of `copyLogs`: tasks of which there is nothing that the records go on with.
    var lacking: [TaskID]?
    /// Of `copiedLogs`: the time of the last line.
    var copiedUntil: Timestamp?
    var lookups: NameLookups?
}
