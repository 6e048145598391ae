// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Admission
internal import Backend
internal import ClusterAdmin
internal import DaemonSupport
internal import FeatureAPI
internal import HTTPAPI
internal import Model
internal import Replication
internal import Store
internal import Telemetry

/// Everything that the checks judge. A fact that comes from outside the state may be a failure.
struct ComplianceFacts: Sendable {
    struct Unavailable: Error { var reason: String }

    var cluster: String = ""
    var index: UInt64 = 0
    var now: Timestamp
    var workloads: [Workload] = []
    /// The default user of each image that this node has, by `Workload.imageKey`.
    var imageUsers: [String: String] = [:]
    var network: [NetworkMatrixView.Item] = []
    var closedNamespaces: [String] = []
    var routes: [WebRouteRow] = []
    /// The domains that have a certificate from a public CA.
    var trustedDomains: Set<String> = []
    var nodes: [NodeRow] = []
    var isEncrypted: Bool = false
    var hasAuthority: Bool = false
    var certificates: [CertificateRow] = []
    var tokens: [APITokenView] = []
    var joinTokens: [JoinTokenRow] = []
    var volumes: [VolumeRow] = []
    var volumeBackups: [VolumeBackupRow] = []
    var hasRecentBackup: Bool = false
    var databases: [DataRisk] = []
    var retention: AuditRetention = AuditRetention(prunedThrough: nil, prunedEntries: nil)
    var logTargets: [LogTargetView] = []
    var scans: Result<[ImageScan], Unavailable> = .failure(Unavailable(reason: "they were not read"))
    var hasScanner: Bool = false
}

extension ComplianceFacts {
    static func gather(_ backend: NodeBackend, _ logTargets: LogTargets, _ request: APIRequest) async throws
        -> ComplianceFacts
    {
        var facts: ComplianceFacts = try await backend.state.read { try read($0, now: Clock.now()) }
        facts.network = try await NetworkPolicies(backend).networkMatrix(namespace: nil).items
        facts.tokens = try await APITokens(backend).apiTokens().items
        facts.logTargets = try await logTargets.logTargets().items
        let reply: LocalReply = await request.api.call(
            LocalCall("GET", ScanAPI.list.description.path), as: request.caller)
        do { facts.scans = .success(try reply.json(ItemList<ImageScan>.self).items) } catch {
            facts.scans = .failure(Unavailable(reason: failureText(error)))
        }
        let risks: RiskReport = try await request.api.call(
            LocalCall("GET", RiskAPI.list.description.path), as: request.caller
        ).json(RiskReport.self)
        facts.take(risks)
        // The images that are left at the deadline, or that this node lacks, count as unknown.
        let end: ContinuousClock.Instant = ContinuousClock.now + Duration.seconds(10)
        var seen: Set<String> = []
        for workload in facts.workloads where workload.spec.user == nil && ContinuousClock.now < end {
            let name: String = ScopedName(owner: workload.spec.imageOwner, name: workload.spec.image).description
            guard seen.insert(workload.imageKey).inserted,
                let image = try? await ImageLibrary(backend).describe(image: name),
                image.digest == (workload.spec.imageDigest ?? image.digest)
            else { continue }
            facts.imageUsers[workload.imageKey] = image.user ?? ""
        }
        return facts
    }

    private static func read(_ view: StateView, now: Timestamp) throws -> ComplianceFacts {
        let meta: MetaRow = try view.meta()
        var facts: ComplianceFacts = ComplianceFacts(now: now)
        facts.cluster = meta.clusterID
        facts.index = meta.appliedIndex
        facts.workloads = try Workload.all(in: view)
        facts.closedNamespaces = try view.closedNamespaces()
        facts.routes = try view.webRoutes()
        facts.trustedDomains = Set(
            try view.servedCertificates().filter { [.acme, .given].contains($0.value.source) }.keys)
        facts.nodes = try view.nodes()
        facts.isEncrypted = try view.settings().isEncrypted
        facts.hasAuthority = try !view.authorities().isEmpty
        facts.certificates = try view.certificates()
        facts.joinTokens = try view.joinTokens()
        // Models and vulnerability databases can be downloaded again.
        let models: Set<ObjectKey> = Set(try view.weightsVolumes().map(\.key))
        facts.volumes = try view.volumes().filter {
            !$0.deleting && !models.contains($0.key) && $0.key.namespace != ScannerSettings.namespace
        }
        facts.volumeBackups = try view.volumeBackups()
        let recent: TimelineFilter = TimelineFilter(
            namespace: "", since: now + -7 * day, actsOnly: true, limit: 100_000)
        facts.hasRecentBackup = try view.timeline(recent).contains { $0.kind == "cluster" && $0.what == "backup" }
        facts.retention = try view.auditRetention()
        facts.hasScanner = try view.version(ScannerSettings.record, NoKey()) != nil
        return facts
    }

    /// A database has its own backups, so its volumes need none.
    mutating func take(_ risks: RiskReport) {
        databases = risks.items.filter { $0.kind == .database }
        let replicas: [ObjectKey] = databases.flatMap { database in
            database.volumes.map { ObjectKey(namespace: database.namespace, name: $0) }
        }
        volumes.removeAll { replicas.contains($0.key) }
        if let seconds = risks.state?.ifAllDie.seconds, seconds * 1_000 < 7 * Self.day { hasRecentBackup = true }
    }

    /// Pure.
    func report() -> ComplianceReport {
        var builder: ReportBuilder = ReportBuilder(ComplianceReport(cluster: cluster, generatedAt: now, index: index))
        checkPrivileges(&builder)
        checkExposure(&builder)
        checkEncryption(&builder)
        checkTokens(&builder)
        checkBackups(&builder)
        checkScans(&builder)
        checkAudit(&builder)
        return builder.finish()
    }
}
