// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Orchestrator
internal import Store

/// What the API can ask of the node. Routes turn HTTP into these calls and their results into HTTP, nothing else.
///
/// Every refusal is thrown as a `Problem`; any other error becomes `internal` and is logged.
protocol Backend: Sendable {
    /// The last applied entry: what is read from now on is at least that new.
    var appliedIndex: UInt64 { get }
    /// For how long this node has known no leader; nil while it knows one.
    var leaderlessMilliseconds: Int64? { get }
    /// Waits until what is read here afterwards is as current as asked. Nothing to wait for with `.local`.
    /// - Returns: the entry through which a state is as current as asked; 0 when any is.
    /// - Throws: `noLeader` when nobody confirmed it in bounded time; `busy`.
    @discardableResult
    func readBarrier(_ consistency: ReadConsistency) async throws -> UInt64

    // Apps
    func apps(namespace: String?) async throws -> ItemList<AppView>
    func app(_ key: ObjectKey) async throws -> AppView
    /// Accepts the spec and starts a rollout; returns before the tasks run.
    /// - Parameter canary: how many replicas get the release for now; nil for all.
    func putApp(_ spec: AppSpec, _ condition: Precondition, canary: CanaryShare?, pull: [String: PullPolicy])
        async throws -> Written<AppView>
    /// The same for all replicas, if the plan with this id still holds.
    func putApp(
        _ spec: AppSpec, _ condition: Precondition, plan id: String, given: [String: String], pull: [String: PullPolicy]
    ) async throws -> Written<AppView>
    /// What it would do; changes nothing.
    func planApp(_ spec: AppSpec, given: [String: String], expecting id: String?, pull: [String: PullPolicy])
        async throws -> AppPlanView
    /// With an operation where something goes on.
    func guideRollout(
        _ key: ObjectKey, _ step: RolloutRequest.Step, idempotencyKey: String?
    ) async throws -> Written<AppView>
    func scaleApp(_ key: ObjectKey, _ request: ScaleRequest, idempotencyKey: String?) async throws -> Written<AppView>
    func restartApp(_ key: ObjectKey, idempotencyKey: String?) async throws -> Written<AppView>
    /// Its tasks end; all else stays for `startApp`.
    func stopApp(_ key: ObjectKey, idempotencyKey: String?) async throws -> Written<AppView>
    /// With an operation where its release has yet to show that it works.
    func startApp(_ key: ObjectKey, idempotencyKey: String?) async throws -> Written<AppView>
    /// One service of it; the others go on.
    func changeService(
        _ name: String, of key: ObjectKey, _ action: ServiceAction, idempotencyKey: String?
    ) async throws -> Written<AppView>
    /// Its tasks run on.
    /// - Throws: `conflict` where that name is taken, or a release is coming in.
    func renameApp(_ key: ObjectKey, to name: String, idempotencyKey: String?) async throws -> Written<AppView>
    /// The newest first.
    func releases(_ key: ObjectKey, withSpecs: Bool) async throws -> ItemList<ReleaseView>
    /// - Parameters:
    ///   - release: nil for the one before the present one that worked.
    ///   - judge: throws where whoever asks may not deploy what the release was.
    func rollBackApp(
        _ key: ObjectKey, to release: Int?, idempotencyKey: String?,
        judge: @Sendable (AppSpec) throws -> Void
    ) async throws -> Written<AppView>
    /// Starts the removal; the app is listed as `deleting` until its last task is gone.
    func deleteApp(_ key: ObjectKey, _ condition: Precondition) async throws -> UInt64
    func operation(_ id: String) async throws -> OperationView
    /// What a Compose file would become; changes nothing.
    /// - Throws: `busy`.
    func checkCompose(_ request: ComposeCheckRequest, namespace: String) async throws -> ComposeCheckView
    func checkModel(_ request: ServedModelCheckRequest) async throws -> ServedModelReport
    /// - Throws: `notFound` for an unknown app, service or task before the first line.
    func logs(_ key: ObjectKey, _ filter: LogFilter) async throws -> LogLines
    /// - Throws: `notFound` for a target that does not exist, before the first line.
    func logs(_ selection: LogSelection) async throws -> LogLines

    // Models
    var modelCalls: OpenAICalls { get }
    /// - Parameter name: of the app; nil for all.
    func servedModels(namespace: String?, name: String?) async throws -> [ServedModel]

    // Services and tasks
    func services(namespace: String?, app: String?) async throws -> ItemList<ServiceView>
    func service(_ key: ObjectKey, app: String?) async throws -> ServiceView
    /// Without `all`, only tasks that have not ended.
    func tasks(namespace: String?, app: String?, all: Bool) async throws -> TaskListView
    /// By id or a prefix of it that only one task has.
    func task(_ idOrPrefix: String) async throws -> TaskView
    /// To the container of a task, on whichever node.
    /// - Parameter signal: a normalised name.
    /// - Throws: `conflict` when it does not run.
    func signal(_ task: TaskID, _ signal: String) async throws
    /// Freezes the processes of a task, or lets them go on; its node does so right after.
    /// - Throws: `conflict` when it does not run.
    func pause(_ task: TaskID, _ paused: Bool) async throws -> Written<TaskView>

    // Sessions
    var sessions: OpenSessions { get }
    /// Opens a two-way stream into a running task.
    /// - Throws: `notFound`, `conflict` for a task that does not run, `invalidSpec` for a program that cannot be run there.
    func openSession(_ purpose: SessionPurpose, in task: TaskID) async throws -> any ContainerSession
    /// All files of a volume as a tar stream, or one that takes their place once all of it has come.
    /// - Returns: also the name of its node.
    /// - Throws: `notFound`; `conflict` for writing while a task mounts it.
    func openVolume(_ key: ObjectKey, _ purpose: FilePurpose) async throws -> (any ContainerSession, node: String)
    /// What running tasks use, measured now, for about a second.
    /// - Parameter ids: of tasks, or how they begin; nil for all.
    func stats(namespace: String?, app: String?, tasks ids: [String]?) async throws -> NodesList<TaskStatsView>
    /// - Throws: `conflict` when it does not run, `runtimeUnavailable` when its node does not answer.
    func processes(of task: TaskID) async throws -> ItemList<TaskProcess>

    // Nodes and cluster
    func nodes() async throws -> ItemList<NodeView>
    func node(_ nameOrID: String) async throws -> NodeView
    /// - Parameter kind: app, task or node.
    func why(kind: String, name: String, namespace: String) async throws -> WhyView
    func status() async throws -> StatusView
    /// As this node knows it; never waits for another member.
    func cluster() async throws -> ClusterView
    /// Hands leadership to the member of that name or id, nil for the voter that is furthest, and waits for the result.
    /// - Throws: `notFound` for no member, `conflict` for one that does not vote, `timeout`, `noLeader`.
    func transferLeader(to member: String?) async throws -> LeaderView
    func patchCluster(_ patch: ClusterPatch) async throws -> ClusterView
    /// Of this node, newest first.
    func snapshots() async throws -> ItemList<SnapshotView>
    /// Takes one of the state as it is now; running writes are not held up.
    func takeSnapshot() async throws -> SnapshotView
    /// Everything the cluster is, as this node has it, made while it is read.
    func backup() async throws -> BackupStream
    func isReady() async -> Bool

    // Coming and going. A node that founds, joins or leaves a cluster restarts in the same process after the answer.
    func initializeCluster(_ request: ClusterInitRequest) async throws -> ClusterInitView
    func joinCluster(_ request: ClusterJoinRequest) async throws -> ClusterJoinView
    /// What keeps this machine from joining; changes nothing.
    func checkJoin(_ request: ClusterJoinRequest) async throws -> ClusterJoinCheckView
    func leaveCluster() async throws
    /// Lets a machine join. The leader decides, whichever node was asked.
    func admit(_ application: JoinApplication) async throws -> JoinWelcome
    /// For a machine that wants to know whether it could join.
    func preflight(_ question: PreflightQuestion) async throws -> PreflightAnswer
    func authorities() async throws -> AuthorityView
    /// Member id and seeds for a node of the cluster that lost its quorum and that this one was made from.
    func succession(of cluster: String, node: NodeID) async throws -> SuccessionView
    /// A new certificate for a node whose own has expired. The leader decides, whichever node was asked.
    func renew(_ proof: IdentityProof) async throws -> JoinWelcome
    func createJoinToken(_ request: JoinTokenRequest) async throws -> JoinTokenView
    func joinTokens() async throws -> ItemList<JoinTokenView>
    func revokeJoinToken(_ id: String) async throws -> UInt64
    /// - Parameter id: nil for the only one there is.
    func rotateJoinToken(_ id: String?) async throws -> JoinTokenView
    func removeNode(_ nameOrID: String) async throws -> UInt64
    func certificates() async throws -> CertificatesView
    /// Asks nodes to renew their certificates; answers with those they still use.
    func renewCertificates(_ request: CertificateRenewRequest) async throws -> CertificatesView
    /// Begins to exchange the authority.
    /// - Throws: `conflict` while it is exchanged already.
    func rotateAuthority() async throws -> CertificatesView
    /// - Parameter begins: false only plans.
    func rebalance(namespace: String?, app: String?, begins: Bool) async throws -> RebalanceView
    func patchNode(_ nameOrID: String, _ patch: NodePatch) async throws -> NodeView

    // The network
    func networks() async throws -> ItemList<NetworkView>
    /// The way from every node to every other one, tried out now.
    func diagnoseNetwork() async throws -> NetworkDoctorView
    func checkAddresses() async throws -> AddressCheckView

    // Who asks
    /// As this node knows it: nobody else is needed.
    func apiToken(_ id: String) async throws -> APITokenRow?
    /// Name of the node of this cluster that is named by one of the alternative names of a certificate.
    func node(named names: [String]) async throws -> String?
    func createAPIToken(_ request: APITokenRequest) async throws -> APITokenView
    func apiTokens() async throws -> ItemList<APITokenView>
    func revokeAPIToken(_ id: String) async throws -> UInt64

    // Volumes
    func volumes(namespace: String?) async throws -> ItemList<VolumeView>
    func volume(_ key: ObjectKey) async throws -> VolumeView
    /// `created` is false when it existed.
    func putVolume(_ key: ObjectKey) async throws -> Written<VolumeView>
    func deleteVolume(_ key: ObjectKey) async throws -> UInt64
    /// What uses it runs on. Asked again, it finishes what was broken off.
    func renameVolume(_ key: ObjectKey, to name: String) async throws -> Written<VolumeView>
    /// Begins to move a volume, and what the same tasks mount, to another node.
    func moveVolume(_ key: ObjectKey, _ request: VolumeMoveRequest) async throws -> Written<VolumeMoveView>
    /// The one that is under way, or the last one.
    func volumeMove(_ key: ObjectKey) async throws -> VolumeMoveView
    /// - Throws: `conflict` when it is decided already where the volume is.
    func cancelVolumeMove(_ key: ObjectKey) async throws -> VolumeMoveView
    /// A session that says nothing but how it ended: then the new volume is there with all files, or not at all.
    func cloneVolume(
        _ key: ObjectKey, _ request: VolumeCloneRequest
    ) async throws -> (any ContainerSession, node: String)
    /// - Parameter path: a directory or file, from the volume's root.
    func volumeFiles(_ key: ObjectKey, _ path: String) async throws -> VolumeFilesView
    /// - Parameter looks: into directories, buckets and repositories; else what should be there is said.
    func volumeBackups(_ key: ObjectKey, looks: Bool) async throws -> VolumeBackupsView
    /// - Parameter isFirstNow: one is made at once, beside those of the rule.
    func putVolumeBackups(
        _ key: ObjectKey, _ rule: VolumeBackupRule, isFirstNow: Bool
    ) async throws -> Written<VolumeBackupsView>
    /// The files stay.
    func endVolumeBackups(_ key: ObjectKey) async throws -> UInt64
    /// A session that makes one now. It says how many bytes there are so far, at last what was made.
    func backUpVolume(
        _ key: ObjectKey, _ order: VolumeBackupOrder
    ) async throws -> (any ContainerSession, node: String)
    /// The same for a backup that becomes the files of the volume, or is tried: then it says what came of that.
    func restoreVolume(
        _ key: ObjectKey, _ request: VolumeRestoreRequest
    ) async throws -> (any ContainerSession, node: String)

    // Files of models
    /// What the hub says, or said last while it is silent.
    func searchModels(_ request: HubSearchRequest) async throws -> HubSearchView
    func hubModel(_ request: HubModelRequest) async throws -> HubModelView
    /// Asks it once more, so that the answers of this node are new.
    func refreshHub(_ request: HubRefreshRequest) async throws -> [HubRefreshView]
    func weights(namespace: String?) async throws -> ItemList<WeightsView>
    func weights(_ key: ObjectKey) async throws -> WeightsView
    /// Makes their volumes, which their nodes fill; nothing changes when they are there.
    func installWeights(_ request: InstallWeightsRequest, namespace: String) async throws -> Written<WeightsView>
    /// With their volumes.
    /// - Parameter unfinished: only if not all of them are there.
    func removeWeights(_ key: ObjectKey, unfinished: Bool) async throws -> UInt64
    /// Begins to read them again.
    func verifyWeights(_ key: ObjectKey) async throws -> WeightsView
    /// Of all nodes that answer.
    func weightsRooms() async throws -> [WeightsRoomView]

    // Images
    /// Of this node.
    func images() async throws -> ItemList<ImageSummary>
    func pullImage(_ reference: String) async throws -> ImageSummary
    /// Images on their way to this node, or to all nodes that answer.
    func imagePulls(everywhere: Bool) async throws -> ItemList<PullProgress>
    func importImages(archive path: String, name: String?) async throws -> ItemList<ImageSummary>
    /// Those of the digests whose blobs this node has: an archive may leave out such layers.
    func blobs(_ digests: [String]) async throws -> ItemList<String>
    func removeImage(_ reference: String) async throws
    func tagImage(_ reference: String, as target: String) async throws -> ImageSummary
    func describe(image reference: String) async throws -> ImageDetails
    /// - Throws: before the first byte, when one of them is not all there.
    func archive(of references: [String]) async throws -> ImageArchiveStream
    func push(image reference: String, to target: String?) async throws -> PushedImage
    /// Images on their way from this node to registries.
    func imagePushes() async -> ItemList<PullProgress>

    // Disks of all nodes
    func diskUse() async throws -> NodesList<NodeDiskView>
    /// What nobody needs, neither now nor for going back to an earlier release.
    func leftovers(withVolumes: Bool) async throws -> NodesList<LeftoverView>
    /// - Returns: what was removed, or should have been.
    func prune(_ request: PruneRequest) async throws -> NodesList<LeftoverView>

    // Logins of registries, by canonical name
    func registryLogins() async throws -> ItemList<RegistryLoginView>
    /// Stores the login once the registry has accepted it.
    /// - Throws: `registryDenied` when it did not.
    func putRegistryLogin(_ registry: String, _ request: RegistryLoginRequest) async throws -> RegistryLoginView
    func removeRegistryLogin(_ registry: String) async throws -> UInt64

    // Configs
    func configs(namespace: String?, prefix: String) async throws -> ItemList<ConfigView>
    func config(_ key: ObjectKey) async throws -> ConfigView
    func putConfig(_ key: ObjectKey, _ data: String, _ condition: Precondition) async throws -> Written<ConfigView>
    func deleteConfig(_ key: ObjectKey, _ condition: Precondition) async throws -> UInt64

    // Secrets
    /// What is known of them but their values.
    func secrets(namespace: String?) async throws -> ItemList<SecretView>
    func secret(_ key: ObjectKey) async throws -> SecretView
    /// A new version, which the apps that use it are given one task after the other.
    func putSecret(_ key: ObjectKey, _ data: SecretBytes) async throws -> Written<SecretView>
    /// - Throws: `conflict` while an app uses it.
    func deleteSecret(_ key: ObjectKey) async throws -> UInt64

    // Jobs and schedules
    /// Newest first.
    /// - Parameters:
    ///   - name: of the job or its schedule.
    ///   - limit: of them, at most.
    func jobs(namespace: String?, name: String?, state: JobState?, limit: Int) async throws -> ItemList<JobView>
    /// By its id, or the newest of that name.
    func job(_ key: ObjectKey) async throws -> JobView
    /// Running jobs that say something else of how far they are than what is known, with that. It is looked at every second, and
    /// only while somebody asks.
    func progressedJobs(since known: [ObjectKey: JobProgress], namespace: String?) async throws -> [JobView]
    func runJob(_ request: JobRequest, namespace: String, idempotencyKey: String?) async throws -> Written<JobView>
    func cancelJob(_ key: ObjectKey) async throws -> Written<JobView>
    /// Another job with the same spec, but for `change`.
    func retryJob(_ key: ObjectKey, idempotencyKey: String?, change: JobSpecChange) async throws -> Written<JobView>
    func results(ofJob key: ObjectKey) async throws -> JobResults
    func removeJob(_ key: ObjectKey) async throws -> UInt64
    func crons(namespace: String?) async throws -> ItemList<CronView>
    func cron(_ key: ObjectKey) async throws -> CronView
    func putCron(_ key: ObjectKey, _ request: CronRequest) async throws -> Written<CronView>
    func pauseCron(_ key: ObjectKey, _ paused: Bool) async throws -> Written<CronView>
    func triggerCron(_ key: ObjectKey, idempotencyKey: String?, change: JobSpecChange) async throws -> Written<JobView>
    func deleteCron(_ key: ObjectKey) async throws -> UInt64

    // What happened
    /// Newest first.
    func timeline(_ filter: TimelineFilter) async throws -> ItemList<TimelineView>
    /// Notes who did what; never waits.
    func record(_ act: Act)

    // Alerts
    /// - Parameter all: also those that are over.
    func alerts(all: Bool) async throws -> ItemList<AlertView>
    func answerAlert(_ request: AlertAnswerRequest, by actor: String) async throws -> AlertView
    func alertRules() async throws -> ItemList<AlertRuleView>
    /// - Returns: the commit index.
    func switchAlertRule(_ rule: AlertRule, isOn: Bool) async throws -> UInt64
    func notifyTargets() async throws -> ItemList<NotifyTargetView>
    func putNotifyTarget(_ name: String, _ request: NotifyRequest) async throws -> Written<NotifyTargetView>
    func removeNotifyTarget(_ name: String) async throws -> UInt64
    /// Sends a word there now.
    /// - Throws: `notFound`; `conflict` and `timeout` when it is not taken.
    func testNotifyTarget(_ name: String) async throws -> NotifyTestView

    // Where logs are sent
    func logTargets() async throws -> ItemList<LogTargetView>
    /// - Throws: `badRequest`; `conflict` when it takes nothing.
    func putLogTarget(_ name: String, _ request: LogTargetRequest) async throws -> Written<LogTargetView>
    func removeLogTarget(_ name: String) async throws -> UInt64
    /// Has every node send a line there now.
    func testLogTarget(_ name: String) async throws -> NodesList<LogTargetTrial>

    // Scaling by itself
    func autoscaling(of key: ObjectKey) async throws -> ItemList<AutoscaleView>
    func autoscale(_ key: ObjectKey, _ rule: AutoscaleRequest) async throws -> AutoscaleView
    func endAutoscaling(of key: ObjectKey, service: String?) async throws -> UInt64

    // Web routes
    func webRoutes(namespace: String?) async throws -> ItemList<WebRouteView>
    func webRoute(_ address: WebAddress, namespace: String) async throws -> WebRouteView
    /// - Throws: `badRequest` when nothing says which port is meant.
    func putWebRoute(
        _ address: WebAddress, namespace: String, _ spec: WebRouteSpec
    ) async throws -> Written<WebRouteView>
    func removeWebRoute(_ address: WebAddress, namespace: String) async throws -> UInt64
    /// Tries what a browser would.
    func checkWebRoute(_ address: WebAddress, namespace: String) async throws -> WebRouteCheckView
    func webFronts() async throws -> WebFronts
    /// - Parameter fronts: nil: nobody is believed any more.
    func setWebFronts(_ fronts: WebFronts?) async throws -> UInt64
    func webAuthority() async throws -> WebAuthorityView
    /// - Parameter settings: nil: nobody is asked for certificates any more.
    func setACME(_ settings: ACMESettings?) async throws -> UInt64

    // Who may call whom
    func networkPolicies(namespace: String?) async throws -> ItemList<NetworkPolicyView>
    /// - Throws: `conflict` when there is one of this name that says something else.
    func putNetworkPolicy(_ key: ObjectKey, _ spec: NetworkPolicySpec) async throws -> Written<NetworkPolicyView>
    /// Also one for calls of an app.
    func removeNetworkPolicy(_ key: ObjectKey) async throws -> UInt64
    func egressPolicies(namespace: String?) async throws -> ItemList<EgressPolicyView>
    /// - Throws: `conflict` when there is one of this name that says something else.
    func putEgressPolicy(_ key: ObjectKey, _ spec: EgressPolicySpec) async throws -> Written<EgressPolicyView>
    func networkMatrix(namespace: String?) async throws -> NetworkMatrixView
    func setNetworkDefault(_ namespace: String, denies: Bool) async throws -> UInt64
    func setEgressDefault(_ namespace: String, denies: Bool) async throws -> UInt64

    // Names that lead out of the cluster
    func externalServices(namespace: String?) async throws -> ItemList<ExternalServiceView>
    /// - Throws: `conflict` when an app is called so.
    func putExternalService(_ key: ObjectKey, _ place: ExternalPlace) async throws -> Written<ExternalServiceView>
    func removeExternalService(_ key: ObjectKey) async throws -> UInt64

    // How much namespaces may have
    func quotas(namespace: String?) async throws -> ItemList<QuotaView>
    func quota(of namespace: String) async throws -> QuotaView
    func putQuota(_ namespace: String, _ limits: NamespaceQuota) async throws -> Written<QuotaView>
    func removeQuota(of namespace: String) async throws -> UInt64

    // The web page
    var page: PageSessions { get }
    var overviewNews: OverviewNews { get }
    /// A link that logs its reader in once, as whoever asks for it.
    func pageLink(for caller: Caller) async throws -> PageLinkView

    // Events
    /// The next events in order, without their objects. A position above the applied index gives an empty page.
    /// - Throws: `compacted` when events after `position` are no longer kept.
    func events(after position: EventPosition, limit: Int) async throws -> EventPage
    /// What the event is about, if its version is still the event's.
    func object(of event: EventView) async throws -> EventView.Object?
    /// Waits until this node has applied more than `index`, at most as long as `limit`.
    func waitForIndex(beyond index: UInt64, limit: Duration) async throws

    // SQL and numbers
    func query(_ sql: String, withSecrets: Bool) async throws -> QueryView
    func metrics() async -> String
    /// Of all nodes that answer.
    /// - Throws: `notFound` when what is asked about is not known.
    func metrics(_ query: MetricQuery) async throws -> MetricsRangeView
    /// Tasks that tell numbers of their own, by the labels of their services.
    func scrapeTargets(namespace: String?) async throws -> [ScrapeTarget]
    /// For the `Hivemind-Index` header.
    func appliedIndex() async -> UInt64
}

/// How current a read is, `?consistency=`.
enum ReadConsistency: String, CaseIterable, Sendable {
    /// Shows every write acknowledged before the read was asked for, by whichever member.
    case linearizable
    /// Shows every write this node's leader knows to be committed, without proof that it still leads.
    case leader
    /// Shows what this node has applied; answers without a leader.
    case local
}

/// A place in the stream of events.
struct EventPosition: Hashable, Sendable, CustomStringConvertible {
    var index: UInt64
    /// Last event of the entry that was seen; nil when all were.
    var sub: Int?

    init(index: UInt64, sub: Int? = nil) {
        self.index = index
        self.sub = sub
    }

    /// `57` or `57.2`, as the stream writes its ids.
    init?(_ text: String) {
        let parts = text.split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
        guard let index = UInt64(parts[0]), index <= UInt64(Int64.max) else { return nil }
        self.index = index
        if parts.count == 2 {
            guard let sub = Int(parts[1]), sub >= 0 else { return nil }
            self.sub = sub
        }
    }

    var description: String { sub.map { "\(index).\($0)" } ?? "\(index)" }
}

struct EventPage: Sendable {
    /// All events after the position asked for, up to and including `end`.
    var events: [EventView]
    /// Where to go on: up to here nothing is missing.
    var end: EventPosition
    /// More is there already.
    var hasMore: Bool
}

/// What a write left behind.
struct Written<Value: Sendable>: Sendable {
    var value: Value
    /// The object did not exist before.
    var created: Bool
    /// Commit index of the write.
    var index: UInt64
    /// Where to follow long work: an operation id.
    var operation: String?
}

struct LogFilter: Hashable, Codable, Sendable {
    var service: String?
    /// Id or prefix.
    var task: String?
    /// Lines per task.
    var tail: Int?
    var since: Timestamp?
    var follow: Bool

    func matches(task id: TaskID, service name: String) -> Bool {
        (service == nil || service == ReleaseCommand.service(ofTask: name) ?? name)
            && task.map { id.raw.hasPrefix($0) } ?? true
    }
}
