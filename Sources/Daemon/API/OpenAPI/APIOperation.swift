// SPDX-License-Identifier: Apache-2.0
internal import Model

/// What an operation takes and gives, beside what its route says.
struct APIOperation: Sendable {
    enum Content: Sendable {
        case nothing
        case json(any (Decodable & Sendable).Type)
        /// By its media type.
        case other(String)
    }

    /// `GET /v1/apps/{name}`
    var route: String
    var summary: String
    var query: [String] = []
    /// Those of them without which it is refused.
    var needed: [String] = []
    var body = Content.nothing
    var isBodyOptional = false
    var answer = Content.nothing
    /// Those of success.
    var status = [200]
    /// Nil for one made of the route.
    var id: String?

    /// By the groups that readers know.
    static let all: [(group: String, operations: [APIOperation])] = [
        ("Apps", apps),
        ("Models", models),
        ("Jobs", jobs),
        ("Sessions", sessions),
        ("Data", data),
        ("Images", images),
        ("Network", network),
        ("Cluster", cluster),
        ("Access", access),
        ("Happenings", happenings),
        ("Nodes", nodes),
    ]

    private static let apps = [
        APIOperation(route: "GET /v1/apps", summary: "List apps", answer: .json(ItemList<AppView>.self)),
        APIOperation(route: "GET /v1/apps/{name}", summary: "Show an app", answer: .json(AppView.self)),
        APIOperation(
            route: "PUT /v1/apps/{name}", summary: "Create an app, or replace it by a new release", query: ["plan"],
            body: .json(PutAppRequest.self), answer: .json(AppView.self), status: [200, 202]),
        APIOperation(
            route: "POST /v1/apps/{name}/plan", summary: "Show what a deploy would do, and change nothing",
            query: ["plan"], body: .json(PutAppRequest.self), answer: .json(AppPlanView.self)),
        APIOperation(route: "DELETE /v1/apps/{name}", summary: "Delete an app", status: [202]),
        APIOperation(
            route: "POST /v1/apps/{name}/scale", summary: "Run more or fewer replicas", body: .json(ScaleRequest.self),
            answer: .json(AppView.self), status: [202]),
        APIOperation(
            route: "GET /v1/apps/{name}/autoscale", summary: "Show what the number of replicas follows",
            answer: .json(ItemList<AutoscaleView>.self)),
        APIOperation(
            route: "PUT /v1/apps/{name}/autoscale", summary: "Let the number of replicas follow what they use",
            body: .json(AutoscaleRequest.self), answer: .json(AutoscaleView.self)),
        APIOperation(
            route: "DELETE /v1/apps/{name}/autoscale", summary: "Leave the number of replicas as it is",
            query: ["service"], status: [204]),
        APIOperation(
            route: "POST /v1/apps/{name}/restart", summary: "Replace all tasks of an app", query: ["service"],
            answer: .json(AppView.self),
            status: [202]),
        APIOperation(
            route: "POST /v1/apps/{name}/stop", summary: "Stop an app and keep what it is", query: ["service"],
            answer: .json(AppView.self),
            status: [202]),
        APIOperation(
            route: "POST /v1/apps/{name}/start", summary: "Start a stopped app", query: ["service"],
            answer: .json(AppView.self),
            status: [202]),
        APIOperation(
            route: "POST /v1/compose/check", summary: "Say what a Compose file becomes",
            body: .json(ComposeCheckRequest.self), answer: .json(ComposeCheckView.self)),
        APIOperation(
            route: "POST /v1/apps/{name}/rollout", summary: "Have a release rest, go on, go to all replicas or go back",
            body: .json(RolloutRequest.self), answer: .json(AppView.self), status: [200, 202]),
        APIOperation(
            route: "POST /v1/apps/{name}/rename", summary: "Give an app another name", body: .json(RenameRequest.self),
            answer: .json(AppView.self)),
        APIOperation(
            route: "GET /v1/schema/app", summary: "Show what an app may be, as a JSON Schema",
            answer: .other("application/schema+json")),
        APIOperation(route: "GET /v1/openapi.json", summary: "Show this document", answer: .other("application/json")),
        APIOperation(
            route: "GET /v1/apps/{name}/releases", summary: "List releases of an app", query: ["specs"],
            answer: .json(ItemList<ReleaseView>.self)),
        APIOperation(
            route: "POST /v1/apps/{name}/rollback", summary: "Go back to an earlier release",
            body: .json(RollbackRequest.self), isBodyOptional: true, answer: .json(AppView.self), status: [200, 202]),
        APIOperation(
            route: "GET /v1/apps/{name}/logs", summary: "Read what an app printed",
            query: ["follow", "tail", "since", "service", "task"], answer: .other("application/x-ndjson")),
        APIOperation(
            route: "GET /v1/logs", summary: "Read what several apps printed",
            query: ["target", "task", "follow", "tail", "since", "until", "grep", "previous"],
            answer: .other("application/x-ndjson")),
        APIOperation(
            route: "GET /v1/operations/{id}", summary: "Show how a deploy goes", answer: .json(OperationView.self)),
        APIOperation(
            route: "GET /v1/services", summary: "List services", query: ["app"],
            answer: .json(ItemList<ServiceView>.self)),
        APIOperation(
            route: "GET /v1/services/{name}", summary: "Show a service", query: ["app"], answer: .json(ServiceView.self)
        ),
        APIOperation(
            route: "GET /v1/tasks", summary: "List tasks", query: ["app", "all"], answer: .json(TaskListView.self)),
        APIOperation(route: "GET /v1/tasks/{id}", summary: "Show a task", answer: .json(TaskView.self)),
        APIOperation(
            route: "POST /v1/tasks/{id}/kill", summary: "Send a signal to a task", body: .json(SignalRequest.self),
            isBodyOptional: true, status: [204]),
        APIOperation(
            route: "POST /v1/tasks/{id}/pause", summary: "Freeze the processes of a task", answer: .json(TaskView.self)),
        APIOperation(
            route: "POST /v1/tasks/{id}/unpause", summary: "Let a paused task go on", answer: .json(TaskView.self)),
        APIOperation(
            route: "GET /v1/tasks/{id}/processes", summary: "List processes in a container",
            answer: .json(ItemList<TaskProcess>.self)),
        APIOperation(
            route: "GET /v1/stats", summary: "Measure what tasks use", query: ["app", "task"],
            answer: .json(NodesList<TaskStatsView>.self)),
        APIOperation(
            route: "GET /v1/metrics/range", summary: "Show what was used in the last 30 days",
            query: ["name", "target", "from", "to", "step"], needed: ["name"], answer: .json(MetricsRangeView.self)),
        APIOperation(
            route: "GET /v1/metrics/targets", summary: "List what Prometheus may scrape",
            answer: .json([ScrapeTarget].self)),
        APIOperation(route: "GET /v1/why/{kind}/{id}", summary: "Say what is in the way", answer: .json(WhyView.self)),
    ]

    private static let models = [
        APIOperation(
            route: "GET /v1/models", summary: "List served models", answer: .json(ItemList<ServedModelView>.self)),
        APIOperation(
            route: "POST /v1/models/check", summary: "Say what is wrong in the definition of a model",
            body: .json(ServedModelCheckRequest.self), answer: .json(ServedModelReport.self)),
        APIOperation(
            route: "GET /openai/v1/models", summary: "List models that answer", answer: .json(OpenAIModelList.self)),
        APIOperation(
            route: "GET /openai/v1/models/{name}", summary: "Show a model that answers", answer: .json(OpenAIModel.self)
        ),
        APIOperation(
            route: "POST /openai/v1/chat/completions", summary: "Have a model go on with a conversation",
            body: .other("application/json"), answer: .other("application/json")),
        APIOperation(
            route: "POST /openai/v1/completions", summary: "Have a model go on with a text",
            body: .other("application/json"), answer: .other("application/json")),
        APIOperation(
            route: "POST /openai/v1/embeddings", summary: "Have a model make vectors of texts",
            body: .other("application/json"), answer: .other("application/json")),
    ]

    private static let sessions = [
        APIOperation(
            route: "POST /v1/sessions", summary: "Open a stream into a container", query: ["remove"],
            body: .json(SessionRequest.self), answer: .json(SessionView.self), status: [201]),
        APIOperation(
            route: "GET /v1/sessions/{id}/output", summary: "Read what comes out",
            answer: .other("application/vnd.hivemind.session")),
        APIOperation(
            route: "POST /v1/sessions/{id}/input", summary: "Write some of the input", query: ["end"],
            body: .other("application/octet-stream"), answer: .json(SessionInputView.self)),
        APIOperation(
            route: "PUT /v1/sessions/{id}/input", summary: "Write all of the input",
            body: .other("application/octet-stream"), status: [204]),
        APIOperation(
            route: "POST /v1/sessions/{id}/resize", summary: "Tell how large the terminal is",
            body: .json(TerminalSize.self), status: [204]),
        APIOperation(
            route: "POST /v1/sessions/{id}/signal", summary: "Send a signal to the program",
            body: .json(SessionSignalRequest.self), status: [204]),
    ]

    private static let data = [
        APIOperation(route: "GET /v1/volumes", summary: "List volumes", answer: .json(ItemList<VolumeView>.self)),
        APIOperation(route: "GET /v1/volumes/{name}", summary: "Show a volume", answer: .json(VolumeView.self)),
        APIOperation(
            route: "PUT /v1/volumes/{name}", summary: "Make a volume", answer: .json(VolumeView.self),
            status: [200, 201]),
        APIOperation(route: "DELETE /v1/volumes/{name}", summary: "Delete a volume", status: [204]),
        APIOperation(
            route: "POST /v1/volumes/{name}/rename", summary: "Give a volume another name",
            body: .json(RenameRequest.self), answer: .json(VolumeView.self)),
        APIOperation(
            route: "POST /v1/volumes/{name}/move", summary: "Move a volume to another node",
            body: .json(VolumeMoveRequest.self), answer: .json(VolumeMoveView.self), status: [202]),
        APIOperation(
            route: "GET /v1/volumes/{name}/move", summary: "Show how far a move is", answer: .json(VolumeMoveView.self)),
        APIOperation(
            route: "DELETE /v1/volumes/{name}/move", summary: "Break off a move", answer: .json(VolumeMoveView.self)),
        APIOperation(
            route: "POST /v1/volumes/{name}/clone", summary: "Copy a volume into a new one",
            body: .json(VolumeCloneRequest.self), answer: .json(SessionView.self), status: [201]),
        APIOperation(
            route: "GET /v1/volumes/{name}/backups", summary: "Show the backups of a volume", query: ["look"],
            answer: .json(VolumeBackupsView.self)),
        APIOperation(
            route: "PUT /v1/volumes/{name}/backups", summary: "Back up a volume regularly", query: ["now"],
            body: .json(VolumeBackupRule.self), answer: .json(VolumeBackupsView.self), status: [200, 201]),
        APIOperation(
            route: "DELETE /v1/volumes/{name}/backups", summary: "Make no more regular backups of a volume",
            status: [204]),
        APIOperation(
            route: "POST /v1/volumes/{name}/backups", summary: "Back up a volume now",
            body: .json(VolumeBackupOrder.self), answer: .json(SessionView.self), status: [201]),
        APIOperation(
            route: "POST /v1/volumes/{name}/restore", summary: "Restore a volume, or try a backup of it",
            body: .json(VolumeRestoreRequest.self), answer: .json(SessionView.self), status: [201]),
        APIOperation(
            route: "GET /v1/volumes/{name}/files", summary: "List files of a volume", query: ["path"],
            answer: .json(VolumeFilesView.self)),
        APIOperation(
            route: "POST /v1/volumes/{name}/files", summary: "Read or replace all files of a volume", query: ["to"],
            needed: ["to"], answer: .json(SessionView.self), status: [201]),
        APIOperation(
            route: "POST /v1/hub/search", summary: "Search models on a hub", body: .json(HubSearchRequest.self),
            answer: .json(HubSearchView.self)),
        APIOperation(
            route: "POST /v1/hub/model", summary: "Show a model on a hub", body: .json(HubModelRequest.self),
            answer: .json(HubModelView.self)),
        APIOperation(
            route: "POST /v1/hub/refresh", summary: "Ask a hub again what is kept of it",
            body: .json(HubRefreshRequest.self), answer: .json(ItemList<HubRefreshView>.self)),
        APIOperation(
            route: "GET /v1/weights", summary: "List installed models", answer: .json(ItemList<WeightsView>.self)),
        APIOperation(
            route: "POST /v1/weights", summary: "Install a model", body: .json(InstallWeightsRequest.self),
            answer: .json(WeightsView.self), status: [200, 202]),
        APIOperation(
            route: "GET /v1/weights/{name}", summary: "Show an installed model", answer: .json(WeightsView.self)),
        APIOperation(
            route: "DELETE /v1/weights/{name}", summary: "Remove a model with its volumes", query: ["unfinished"],
            status: [204]),
        APIOperation(
            route: "POST /v1/weights/{name}/verify", summary: "Read all files of a model again",
            answer: .json(WeightsView.self), status: [202]),
        APIOperation(
            route: "GET /v1/weights-rooms", summary: "Show what models take of each disk",
            answer: .json(ItemList<WeightsRoomView>.self)),
        APIOperation(
            route: "GET /v1/configs", summary: "List configs", query: ["prefix"],
            answer: .json(ItemList<ConfigView>.self)),
        APIOperation(route: "GET /v1/configs/{name}", summary: "Show a config", answer: .json(ConfigView.self)),
        APIOperation(
            route: "PUT /v1/configs/{name}", summary: "Write a config", body: .json(PutConfigRequest.self),
            answer: .json(ConfigView.self)),
        APIOperation(route: "DELETE /v1/configs/{name}", summary: "Delete a config", status: [204]),
        APIOperation(
            route: "GET /v1/secrets", summary: "List secrets, without what they say",
            answer: .json(ItemList<SecretView>.self)),
        APIOperation(
            route: "GET /v1/secrets/{name}", summary: "Show a secret, without what it says",
            answer: .json(SecretView.self)),
        APIOperation(
            route: "PUT /v1/secrets/{name}", summary: "Write a secret", body: .json(PutSecretRequest.self),
            answer: .json(SecretView.self), status: [200, 201]),
        APIOperation(route: "DELETE /v1/secrets/{name}", summary: "Delete a secret", status: [204]),
    ]

    private static let images = [
        APIOperation(
            route: "GET /v1/images", summary: "List images of this node", answer: .json(ItemList<ImageSummary>.self)),
        APIOperation(
            route: "GET /v1/images/pulls", summary: "List images on their way", query: ["all"],
            answer: .json(ItemList<PullProgress>.self)),
        APIOperation(
            route: "POST /v1/images/pull", summary: "Pull an image", body: .json(PullImageRequest.self),
            answer: .json(ImageSummary.self)),
        APIOperation(
            route: "POST /v1/images/import", summary: "Import images from an archive", query: ["name"],
            body: .other("application/x-tar"), answer: .json(ItemList<ImageSummary>.self)),
        APIOperation(
            route: "GET /v1/images/blobs", summary: "List which of these blobs this node has", query: ["digest"],
            needed: ["digest"], answer: .json(ItemList<String>.self)),
        APIOperation(
            route: "GET /v1/images/pushes", summary: "List images on their way to registries",
            answer: .json(ItemList<PullProgress>.self)),
        APIOperation(
            route: "GET /v1/images/details", summary: "Show what an image is made of", query: ["name"],
            needed: ["name"], answer: .json(ImageDetails.self)),
        APIOperation(
            route: "GET /v1/images/archive", summary: "Save images as an archive", query: ["name"], needed: ["name"],
            answer: .other("application/x-tar")),
        APIOperation(
            route: "POST /v1/images/tag", summary: "Give an image another name", body: .json(TagImageRequest.self),
            answer: .json(ImageSummary.self)),
        APIOperation(
            route: "POST /v1/images/push", summary: "Push an image to a registry", body: .json(PushImageRequest.self),
            answer: .json(PushedImage.self)),
        APIOperation(
            route: "DELETE /v1/images", summary: "Remove an image", query: ["name"], needed: ["name"], status: [204]),
        APIOperation(
            route: "GET /v1/system/df", summary: "Show what lies on the disks",
            answer: .json(NodesList<NodeDiskView>.self)),
        APIOperation(
            route: "GET /v1/system/prune", summary: "List what nobody needs", query: ["volumes"],
            answer: .json(NodesList<LeftoverView>.self)),
        APIOperation(
            route: "POST /v1/system/prune", summary: "Remove what nobody needs", body: .json(PruneRequest.self),
            answer: .json(NodesList<LeftoverView>.self)),
        APIOperation(
            route: "GET /v1/registries", summary: "List logins of registries",
            answer: .json(ItemList<RegistryLoginView>.self)),
        APIOperation(
            route: "PUT /v1/registries/{name}", summary: "Log in to a registry", body: .json(RegistryLoginRequest.self),
            answer: .json(RegistryLoginView.self)),
        APIOperation(route: "DELETE /v1/registries/{name}", summary: "Log out of a registry", status: [204]),
    ]

    private static let network = [
        APIOperation(route: "GET /v1/networks", summary: "List networks", answer: .json(ItemList<NetworkView>.self)),
        APIOperation(route: "GET /v1/networks/{name}", summary: "Show a network", answer: .json(NetworkView.self)),
        APIOperation(
            route: "GET /v1/network/doctor", summary: "Try the ways between nodes",
            answer: .json(NetworkDoctorView.self)),
        APIOperation(
            route: "GET /v1/network/addresses", summary: "Compare addresses with the kernel's",
            answer: .json(AddressCheckView.self)),
        APIOperation(
            route: "GET /v1/routes", summary: "List domains that lead to apps",
            answer: .json(ItemList<WebRouteView>.self)),
        APIOperation(
            route: "GET /v1/routes/{name}", summary: "Show where a domain leads", answer: .json(WebRouteView.self)),
        APIOperation(
            route: "PUT /v1/routes/{name}", summary: "Let a domain lead to an app", body: .json(WebRouteSpec.self),
            answer: .json(WebRouteView.self), status: [200, 201]),
        APIOperation(route: "DELETE /v1/routes/{name}", summary: "Let a domain lead nowhere", status: [204]),
        APIOperation(
            route: "GET /v1/route-checks/{name}", summary: "Try the way of a request",
            answer: .json(WebRouteCheckView.self)),
        APIOperation(
            route: "GET /v1/route-logs", summary: "Read what was asked of domains",
            query: ["route", "follow", "tail", "since", "until", "grep"], answer: .other("application/x-ndjson")),
        APIOperation(
            route: "GET /v1/route-fronts", summary: "Show which load balancers are believed",
            answer: .json(WebFronts.self)),
        APIOperation(
            route: "PUT /v1/route-fronts", summary: "Say which load balancers are believed",
            body: .json(WebFronts.self), answer: .json(WebFronts.self)),
        APIOperation(route: "DELETE /v1/route-fronts", summary: "Believe no load balancer any more", status: [204]),
        APIOperation(
            route: "GET /v1/certificate-authority", summary: "Show who makes certificates of domains",
            answer: .json(WebAuthorityView.self)),
        APIOperation(
            route: "PUT /v1/certificate-authority", summary: "Say who makes certificates of domains",
            body: .json(ACMESettings.self), answer: .json(WebAuthorityView.self)),
        APIOperation(
            route: "DELETE /v1/certificate-authority", summary: "Ask no public authority any more", status: [204]),
        APIOperation(
            route: "GET /v1/network-policies", summary: "List network policies",
            answer: .json(ItemList<NetworkPolicyView>.self)),
        APIOperation(
            route: "PUT /v1/network-policies/{name}", summary: "Say who may call an app",
            body: .json(NetworkPolicyRequest.self), answer: .json(NetworkPolicyView.self), status: [200, 201]),
        APIOperation(
            route: "DELETE /v1/network-policies/{name}", summary: "Take a network policy away, of either kind",
            status: [204]),
        APIOperation(
            route: "GET /v1/egress-policies", summary: "List policies for calls of apps",
            answer: .json(ItemList<EgressPolicyView>.self)),
        APIOperation(
            route: "PUT /v1/egress-policies/{name}", summary: "Say whom an app may call",
            body: .json(EgressPolicyRequest.self), answer: .json(EgressPolicyView.self), status: [200, 201]),
        APIOperation(
            route: "GET /v1/network-matrix", summary: "Show who may call whom",
            answer: .json(NetworkMatrixView.self)),
        APIOperation(
            route: "PUT /v1/network-default", summary: "Say what holds for apps that no policy names",
            body: .json(NetworkDefaultRequest.self), answer: .json(NetworkDefaultRequest.self)),
        APIOperation(
            route: "GET /v1/external-services", summary: "List names that lead out of the cluster",
            answer: .json(ItemList<ExternalServiceView>.self)),
        APIOperation(
            route: "PUT /v1/external-services/{name}", summary: "Let a name lead out of the cluster",
            body: .json(ExternalServiceRequest.self), answer: .json(ExternalServiceView.self), status: [200, 201]),
        APIOperation(
            route: "DELETE /v1/external-services/{name}", summary: "Let a name lead nowhere", status: [204]),
        APIOperation(
            route: "GET /v1/quotas", summary: "List quotas of namespaces", answer: .json(ItemList<QuotaView>.self)),
        APIOperation(
            route: "GET /v1/quotas/{name}", summary: "Show what a namespace has and may have",
            answer: .json(QuotaView.self)),
        APIOperation(
            route: "PUT /v1/quotas/{name}", summary: "Say how much a namespace may have",
            body: .json(NamespaceQuota.self), answer: .json(QuotaView.self), status: [200, 201]),
        APIOperation(
            route: "DELETE /v1/quotas/{name}", summary: "Let a namespace have as much as there is", status: [204]),
    ]

    private static let cluster = [
        APIOperation(route: "GET /v1/status", summary: "Show how this node is", answer: .json(StatusView.self)),
        APIOperation(route: "GET /v1/nodes", summary: "List nodes", answer: .json(ItemList<NodeView>.self)),
        APIOperation(route: "GET /v1/nodes/{id}", summary: "Show a node", answer: .json(NodeView.self)),
        APIOperation(
            route: "PATCH /v1/nodes/{id}", summary: "Change what a node is for", body: .json(NodePatch.self),
            answer: .json(NodeView.self)),
        APIOperation(route: "DELETE /v1/nodes/{id}", summary: "Remove a node for good", status: [204]),
        APIOperation(
            route: "GET /v1/rebalance", summary: "Show what would move", query: ["app", "namespace"],
            answer: .json(RebalanceView.self)),
        APIOperation(
            route: "POST /v1/rebalance", summary: "Spread tasks anew", query: ["app", "namespace"],
            answer: .json(RebalanceView.self), status: [200, 202]),
        APIOperation(route: "GET /v1/cluster", summary: "Show the cluster", answer: .json(ClusterView.self)),
        APIOperation(
            route: "PATCH /v1/cluster", summary: "Change settings of the cluster", body: .json(ClusterPatch.self),
            answer: .json(ClusterView.self)),
        APIOperation(
            route: "POST /v1/cluster/init", summary: "Let others in", body: .json(ClusterInitRequest.self),
            isBodyOptional: true, answer: .json(ClusterInitView.self)),
        APIOperation(
            route: "POST /v1/cluster/join", summary: "Join a cluster", body: .json(ClusterJoinRequest.self),
            answer: .json(ClusterJoinView.self)),
        APIOperation(
            route: "POST /v1/cluster/join/check", summary: "See whether this node could join",
            body: .json(ClusterJoinRequest.self), answer: .json(ClusterJoinCheckView.self)),
        APIOperation(route: "POST /v1/cluster/leave", summary: "Leave the cluster", status: [204]),
        APIOperation(
            route: "POST /v1/cluster/transfer-leader", summary: "Let another node lead",
            body: .json(TransferLeaderRequest.self), isBodyOptional: true, answer: .json(LeaderView.self)),
        APIOperation(
            route: "GET /v1/cluster/tokens", summary: "List join tokens", answer: .json(ItemList<JoinTokenView>.self)),
        APIOperation(
            route: "POST /v1/cluster/tokens", summary: "Make a join token", body: .json(JoinTokenRequest.self),
            isBodyOptional: true, answer: .json(JoinTokenView.self), status: [201]),
        APIOperation(route: "DELETE /v1/cluster/tokens/{id}", summary: "Revoke a join token", status: [204]),
        APIOperation(
            route: "POST /v1/cluster/tokens/rotate", summary: "Replace the only join token",
            answer: .json(JoinTokenView.self), status: [201]),
        APIOperation(
            route: "POST /v1/cluster/tokens/{id}/rotate", summary: "Replace a join token",
            answer: .json(JoinTokenView.self), status: [201]),
        APIOperation(
            route: "GET /v1/snapshots", summary: "List snapshots of the state",
            answer: .json(ItemList<SnapshotView>.self)),
        APIOperation(
            route: "POST /v1/snapshots", summary: "Take a snapshot of the state", answer: .json(SnapshotView.self),
            status: [201]),
        APIOperation(
            route: "POST /v1/backup", summary: "Back the cluster up", query: ["consistency"],
            answer: .other("application/octet-stream")),
        APIOperation(
            route: "GET /v1/security/certificates", summary: "List certificates of nodes",
            answer: .json(CertificatesView.self)),
        APIOperation(
            route: "POST /v1/security/certificates/renew", summary: "Renew certificates of nodes",
            body: .json(CertificateRenewRequest.self), isBodyOptional: true, answer: .json(CertificatesView.self),
            status: [202]),
        APIOperation(
            route: "POST /v1/security/authority/rotate", summary: "Replace the nodes' authority",
            answer: .json(CertificatesView.self), status: [202]),
    ]

    private static let access = [
        APIOperation(route: "GET /v1/tokens", summary: "List API tokens", answer: .json(ItemList<APITokenView>.self)),
        APIOperation(
            route: "POST /v1/tokens", summary: "Make an API token", body: .json(APITokenRequest.self),
            isBodyOptional: true, answer: .json(APITokenView.self), status: [201]),
        APIOperation(route: "DELETE /v1/tokens/{id}", summary: "Revoke an API token", status: [204]),
        APIOperation(route: "GET /v1/whoami", summary: "Show who asks", answer: .json(IdentityView.self)),
        APIOperation(
            route: "GET /v1/can-i", summary: "Say whether whoever asks may do something",
            query: ["verb", "kind", "namespace"], needed: ["verb", "kind"], answer: .json(PermissionView.self)),
        APIOperation(
            route: "POST /v1/page/links", summary: "Make a link that logs in once", answer: .json(PageLinkView.self),
            status: [201]),
    ]

    private static let happenings = [
        APIOperation(
            route: "GET /v1/events", summary: "Follow changes", query: ["after", "kind", "namespace", "overview"],
            answer: .other("text/event-stream")),
        APIOperation(
            route: "GET /v1/timeline", summary: "List what happened", query: ["app", "since", "until", "limit"],
            answer: .json(ItemList<TimelineView>.self)),
        APIOperation(
            route: "GET /v1/audit", summary: "List who did what", query: ["app", "since", "until", "limit"],
            answer: .json(ItemList<TimelineView>.self)),
        APIOperation(
            route: "GET /v1/alerts", summary: "List what needs attention", query: ["all"],
            answer: .json(ItemList<AlertView>.self)),
        APIOperation(
            route: "POST /v1/alerts/answer", summary: "Look after an alert", body: .json(AlertAnswerRequest.self),
            answer: .json(AlertView.self)),
        APIOperation(
            route: "GET /v1/alert-rules", summary: "List what is watched", answer: .json(ItemList<AlertRuleView>.self)),
        APIOperation(
            route: "PUT /v1/alert-rules/{name}", summary: "Watch something, or no more",
            body: .json(AlertRuleRequest.self), answer: .json(AlertRuleView.self)),
        APIOperation(
            route: "GET /v1/notify", summary: "List who is told of alerts",
            answer: .json(ItemList<NotifyTargetView>.self)),
        APIOperation(
            route: "PUT /v1/notify/{name}", summary: "Tell somebody of alerts", body: .json(NotifyRequest.self),
            answer: .json(NotifyTargetView.self), status: [200, 201]),
        APIOperation(
            route: "POST /v1/notify/{name}/test", summary: "Send somebody a message now",
            answer: .json(NotifyTestView.self)),
        APIOperation(route: "DELETE /v1/notify/{name}", summary: "Tell somebody no more", status: [204]),
        APIOperation(
            route: "GET /v1/log-targets", summary: "List where logs are sent",
            answer: .json(ItemList<LogTargetView>.self)),
        APIOperation(
            route: "PUT /v1/log-targets/{name}", summary: "Send logs somewhere", body: .json(LogTargetRequest.self),
            answer: .json(LogTargetView.self), status: [200, 201]),
        APIOperation(
            route: "POST /v1/log-targets/{name}/test", summary: "Send a line there now, from every node",
            answer: .json(NodesList<LogTargetTrial>.self)),
        APIOperation(route: "DELETE /v1/log-targets/{name}", summary: "Send logs there no more", status: [204]),
        APIOperation(
            route: "POST /v1/query", summary: "Ask the state by SQL", body: .json(QueryRequest.self),
            answer: .json(QueryView.self)),
        APIOperation(route: "GET /metrics", summary: "Show numbers for Prometheus", answer: .other("text/plain")),
        APIOperation(
            route: "GET /api/health/detailed", summary: "Show how a node is, for monitors",
            answer: .json(MonitorHealthView.self)),
        APIOperation(
            route: "GET /api/status/features", summary: "Show what a node can do now, for monitors",
            answer: .json(MonitorFeaturesView.self)),
        APIOperation(
            route: "GET /api/status/connectivity", summary: "Show what a node reaches, for monitors",
            answer: .json(MonitorConnectivityView.self)),
        APIOperation(
            route: "GET /api/metrics/runtime", summary: "Show numbers of a node, for monitors",
            answer: .json(MonitorRuntimeView.self)),
        APIOperation(
            route: "GET /api/realtime/events", summary: "Follow changes, for monitors",
            query: ["after", "kind", "namespace"], answer: .other("text/event-stream")),
        APIOperation(
            route: "GET /ws", summary: "Follow changes by WebSocket, for monitors",
            query: ["after", "kind", "namespace"], status: [101]),
        APIOperation(
            route: "GET /api/realtime/logs", summary: "Follow what apps print, for monitors",
            query: ["target", "task", "follow", "tail", "since", "until", "grep", "previous"],
            answer: .other("text/event-stream")),
        APIOperation(
            route: "GET /models", summary: "List served models, for clients of model managers",
            answer: .other("application/json"), id: "getManagerModels"),
        APIOperation(
            route: "GET /models/status", summary: "Show how served models are, for clients of model managers",
            answer: .other("application/json")),
        APIOperation(
            route: "POST /catalog/validate", summary: "Check a definition, for clients of model managers",
            body: .other("application/json"), answer: .other("application/json")),
        APIOperation(
            route: "POST /weights/install", summary: "Install a model, for clients of model managers",
            body: .other("application/json"), answer: .other("application/json"), status: [200, 202]),
        APIOperation(
            route: "GET /huggingface/search", summary: "Search models on a hub, for clients of model managers",
            query: ["q", "limit", "endpoint"], answer: .other("application/json")),
        APIOperation(
            route: "GET /jobs", summary: "List jobs and installations, for clients of model managers",
            query: ["name", "state", "status", "type", "modelId", "limit"], answer: .other("application/json"),
            id: "getManagerJobs"),
        APIOperation(
            route: "GET /jobs/{name}", summary: "Show a job or an installation, for clients of model managers",
            answer: .other("application/json"), id: "getManagerJob"),
        APIOperation(
            route: "POST /jobs/{name}/cancel", summary: "End a job or an installation, for clients of model managers",
            answer: .other("application/json"), id: "cancelManagerJob"),
        APIOperation(
            route: "POST /jobs/{name}/retry", summary: "Begin one again, for clients of model managers",
            body: .json(JobParameters.self), isBodyOptional: true, answer: .other("application/json"),
            status: [201, 202], id: "retryManagerJob"),
        APIOperation(
            route: "GET /events", summary: "Follow changes, for clients of model managers",
            query: ["after", "kind", "namespace"], answer: .other("text/event-stream"), id: "getManagerEvents"),
        APIOperation(
            route: "GET /system/info", summary: "Show how a node is, for clients of model managers",
            answer: .json(StatusView.self)),
        APIOperation(route: "GET /health", summary: "Say that the process runs", answer: .json([String: String].self)),
        APIOperation(route: "GET /ready", summary: "Say that it takes requests", answer: .json([String: String].self)),
        APIOperation(route: "GET /version", summary: "Show the version", answer: .json(VersionView.self)),
    ]

    private static let nodes = [
        APIOperation(
            route: "GET /v1/authority", summary: "Show the nodes' authority", answer: .json(AuthorityView.self)),
        APIOperation(
            route: "POST /v1/join", summary: "Ask to be let in", body: .json(JoinApplication.self),
            answer: .json(JoinWelcome.self)),
        APIOperation(
            route: "POST /v1/join/check", summary: "Ask what is in the way of joining",
            body: .json(PreflightQuestion.self), answer: .json(PreflightAnswer.self)),
        APIOperation(
            route: "POST /v1/renew", summary: "Renew a certificate that ended", body: .json(IdentityProof.self),
            answer: .json(JoinWelcome.self)),
        APIOperation(
            route: "GET /v1/succession/{cluster}/{node}", summary: "Find one's new place",
            answer: .json(SuccessionView.self)),
    ]
}
