// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import DaemonSupport
internal import Databases
internal import FeatureAPI
package import HTTPAPI
internal import Model
internal import Replication
internal import Secrets
internal import Store
package import VolumeData

/// Gathers the copies of all data for `cluster risks`.
package enum RiskRoutes {
    package static func routes(_ backend: NodeBackend, standbys: StandbyReports) -> [Route] {
        // Local, because people ask most when nodes are down.
        [
            Route(RiskAPI.list, reads: .local) { request in
                let namespace: String? = try request.namespaceFilter()
                let report: RiskReport = try await report(
                    backend, standbys,
                    try await HostPathSurvey(backend).hostPaths(namespace: namespace).filter(\.isWritten),
                    namespace: namespace,
                    node: request.query["node"],
                    isAdmin: request.caller.role == .admin && request.caller.namespace == nil)
                return try .json(report, index: report.index)
            }
        ]
    }

    /// One finding for all data without a backup, because one command protects it all, and one for each host path that
    /// the backups leave out.
    package static func check(_ backend: NodeBackend, standbys: StandbyReports)
        -> @Sendable (APIRequest) async throws -> [Finding]
    {
        { request in
            let namespace: String? = try request.namespaceFilter()
            let paths: [HostPath] = try await HostPathSurvey(backend).hostPaths(namespace: namespace).filter(
                \.isWritten)
            let report: RiskReport = try await report(
                backend, standbys, paths, namespace: namespace, node: nil,
                isAdmin: request.caller.role == .admin && request.caller.namespace == nil
            )
            let risks: [DataRisk] = report.items.filter(\.unprotected)
            // A rule of `doctor` reports a voter that is down, with its cause.
            let warnings: [RiskReport.Warning] = (report.warnings ?? []).filter { $0.code != "quorum_at_risk" }
            let others: [Finding] = (namespace == nil ? warnings.map(finding) : []) + findings(leftOutOf: paths)
            guard let first: DataRisk = risks.first else { return others }
            let names: String = risks.prefix(5).map(\.subject).joined(separator: ", ")
            let rest: String = risks.count > 5 ? " and \(risks.count - 5) more" : ""
            // Finding `no_backup`: data has no backup, or the backups leave out a host path.
            return [
                Finding(
                    "no_backup", Finding.Object("backups", name: ""),
                    "there is no backup of \(names)\(rest); see `hivemind cluster risks`", severity: .warning,
                    fix: first.advice)
            ] + others
        }
    }

    private static let showCode: FixAction = FixAction(.showRecoveryCode)
    // Finding `recovery_code_unconfirmed`: no admin has confirmed the recovery code of the backups.
    private static let unconfirmedCode: RiskReport.Warning = RiskReport.Warning(
        "recovery_code_unconfirmed",
        "the recovery code is not confirmed, and without it no backup can be restored on a new cluster",
        advice: "store the output of `\(showCode)` outside the cluster, then run: \(FixAction(.confirmRecoveryCode))")

    private static func finding(_ warning: RiskReport.Warning) -> Finding {
        Finding(
            Reason(.waiting, warning.message, advice: warning.advice), .cluster, code: warning.code, severity: .warning)
    }

    private static func findings(leftOutOf paths: [HostPath]) -> [Finding] {
        var seen: Set<String> = []
        return paths.compactMap { path in
            guard let reason = path.leftOut, !path.isExcluded, seen.insert(path.path).inserted else { return nil }
            let accept: Hint = "to accept that: hivemind cluster backup exclude \(path.path)"
            return Finding(
                "no_backup", Finding.Object("backups", name: ""),
                "the host path `\(path.path)` of `\(path.apps[0])` is left out of backups, because \(reason.message)",
                severity: .warning, fix: Hint.joined([reason.advice, accept]))
        }
    }

    private static func report(
        _ backend: NodeBackend, _ reports: StandbyReports, _ paths: [HostPath], namespace: String?, node: String?,
        isAdmin: Bool
    ) async throws -> RiskReport {
        async let images: LocalImages = LocalImages(backend, deadline: .seconds(3))
        let databases: [DatabaseView] = try await DatabaseControl(backend).views(namespace: namespace)
        let standbys: [ObjectKey: StandbyStatus] = try await reports.all()
        let local: [LocalImages.Image] = try await images.images
        let (key, utc): (ClusterKey?, ZoneRule) = (backend.seal.files.clusterKey(), try ZoneFile.rule(named: nil))
        return try await backend.state.read { view in
            let rows: [NodeRow] = try view.nodes()
            var facts: RiskFacts = RiskFacts(now: Clock.now(), isAdmin: isAdmin)
            facts.nodes = rows.filter { $0.liveness != .down }.map(\.name).sorted()
            facts.rule = try view.get(ClusterBackupRule.records, NoKey())?.value
            facts.status = try view.get(ClusterBackupStatus.records, NoKey())?.value
            let schedules: [String?] = try view.volumeBackups().map(\.rule.schedule) + [facts.rule?.schedule]
            for text in Set(schedules.compactMap(\.self)) {
                facts.pauses[text] = RiskFacts.longestPause(of: try Schedule(text), in: utc, from: facts.now)
            }
            var held: [HeldData] = try volumes(view, namespace, facts, standbys) + paths.map(facts.hostPath)
            for database in databases {
                let files: [VolumeBackupFile] = try database.members.flatMap {
                    try view.ownBackups(of: ObjectKey(namespace: database.namespace, name: $0.volume))
                }
                let isRecovering: Bool = try RestoreAlerts.isPending(.database, database.key, in: view)
                held.append(facts.database(database, files: files, isRecovering: isRecovering))
            }
            held += try imagesInUse(local, view, namespace, facts)
            // The runs of jobs are apps too, and schedules use images.
            for (index, data) in held.enumerated() {
                held[index].apps = try data.apps.filter { name in
                    let app: ObjectKey = data.key.sibling(name)
                    return try view.app(app) != nil && view.job(app) == nil
                }
            }
            let dying: [String] = try (node ?? "").split(separator: ",").map { word in
                guard let row = rows.first(where: { $0.name == word || $0.id.raw == word }) else {
                    throw Problem(
                        .notFound, "no node \(Validation.shown(String(word)))",
                        hint: "run `hivemind node ls` to list the nodes")
                }
                return row.name
            }
            let down: Set<String> = Set(held.flatMap(\.copies).compactMap(\.node)).subtracting(facts.nodes)
            let items: [DataRisk] = held.compactMap { $0.risk(of: Set(dying), down: down) }.sorted {
                let (first, second) = ($0.ifAllDie.rank.0, $1.ifAllDie.rank.0)
                return (second, $0.kind.rawValue, $0.namespace, $0.name) < (
                    first, $1.kind.rawValue, $1.namespace, $1.name
                )
            }
            var state: HeldData = facts.clusterState()
            let voters: [String] = rows.filter { $0.role == .voter }.map(\.name)
            let quorum: Reason? = facts.lostQuorum(of: voters, dying: dying)
            var warnings: [RiskReport.Warning] = []
            if namespace == nil, facts.rule != nil, try RecoveryConfirmation.current(in: view, key: key) == nil {
                warnings.append(unconfirmedCode)
            }
            if dying.isEmpty, let warning = facts.quorumWarning(voters: voters) { warnings.append(warning) }
            let texts: [String] = [(quorum ?? state.warning)?.message].compactMap(\.self) + warnings.map(\.message)
            if !texts.isEmpty {
                let advice: Hint? = (quorum ?? state.warning)?.advice
                state.warning = Reason(.waiting, texts.joined(separator: "; "), advice: advice)
            }
            var report: RiskReport = RiskReport(
                items: items,
                state: namespace == nil && (node == nil || quorum != nil) ? state.risk(of: Set(dying), down: []) : nil,
                index: try view.meta().appliedIndex)
            (report.apps, report.warnings) = (AppRisk.all(items), warnings)
            return report
        }
    }

    private static func imagesInUse(
        _ local: [LocalImages.Image], _ view: StateView, _ namespace: String?, _ facts: RiskFacts
    ) throws -> [HeldData] {
        let specs: [ServiceSpec] =
            try view.services().filter { !$0.removed }.map(\.spec) + view.comingJobs().map(\.spec)
        let pinned: Set<String> = Set(specs.flatMap(\.containers).compactMap(\.imageDigest))
        let current: Set<String> = Set(local.filter { pinned.contains($0.image.digest) }.map(\.image.name))
        return local.compactMap { entry in
            let image: ClusterBackupImage = entry.image
            // A node may still have an earlier build under the same tag.
            guard pinned.contains(image.digest) || !current.contains(image.name),
                !image.name.hasPrefix(DatabaseService.toolsRepository),
                // A team sees the images that its apps use. The names of the others may be another team's.
                let user = entry.users.first(where: { namespace == nil || $0.namespace == namespace })
            else { return nil }
            let holders: Set<String> = Set(
                local.filter { $0.image.digest == image.digest }.flatMap(\.nodes).map(\.name))
            var data: HeldData = facts.image(image, on: holders.sorted(), namespace: user.namespace)
            data.apps = entry.users.filter { $0.namespace == user.namespace }.map(\.name)
            return data
        }
    }

    private static func volumes(
        _ view: StateView, _ namespace: String?, _ facts: RiskFacts, _ standbys: [ObjectKey: StandbyStatus]
    ) throws -> [HeldData] {
        // Models can be downloaded again, and an old copy has been replaced.
        let ignored: Set<ObjectKey> = Set(try view.weightsVolumes().map(\.key) + view.oldCopies().map(\.volume))
        let exclusions: [ObjectKey: String] = try view.volumesLeftOut()
        return try view.volumes(namespace: namespace).compactMap { row in
            let lost: LostVolume? = try view.loss(of: row)
            guard !row.deleting, !ignored.contains(row.key), try view.operatorService(of: row) == nil,
                let node = try lost?.nodeName ?? row.node.flatMap(view.node)?.name
            else { return nil }
            let failsOver: Bool = try lost?.fault == nil && view.standbyCopy(of: row.key)?.isAutomatic == true
            let isRecovering: Bool =
                try lost != nil && (failsOver || RestoreAlerts.isPending(.volume, row.key, in: view))
            return facts.volume(
                row, on: node, lost: lost, backups: try view.ownBackups(of: row.key),
                schedules: try view.volumeBackups(of: row.key), standby: standbys[row.key],
                exclusion: exclusions[row.key], isRecovering: isRecovering)
        }
    }
}
