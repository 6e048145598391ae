// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AppManagement
internal import Automation
internal import Backend
internal import Builds
internal import ClusterBackups
internal import ClusterDNS
internal import Compliance
internal import Controllers
internal import CustomResources
internal import Databases
internal import FleetLink
internal import Gateways
internal import GitSources
internal import HTTPAPI
internal import ManifestRuns
internal import Model
internal import NodeDiscovery
internal import NodeUpgrade
internal import OIDCLogin
internal import Profiler
internal import ProjectDeploys
internal import Routes
internal import SecretSources
internal import Standby
internal import Templates

extension RouteTable {
    /// All routes of a node. Each feature has one line here.
    static func all(_ backend: NodeBackend, _ features: Features, version: VersionView, builder: Builder? = nil)
        -> RouteTable
    {
        let groups: [[Route]] = [
            SourceReports.extending(
                AppRoutes.routes(backend, logs: features.logs, operations: features.operations), backend),
            SourceRoutes.routes(backend, builder: builder),
            SizingRoutes.routes(backend, history: features.history),
            TaskRoutes.routes(backend, logs: features.logs),
            VolumeRoutes.routes(
                backend, volumes: features.volumes, transfers: features.transfers, sessions: features.sessions),
            StandbyRoutes.routes(backend),
            RiskRoutes.routes(backend, standbys: features.standbyReports),
            ImageRoutes.routes(backend),
            BuildRoutes.routes(builder) {
                try await SessionRelay(backend, sessions: features.sessions).add($0, for: $1)
            },
            ScanRoutes.routes(backend),
            UpdateRoutes.routes(backend),
            ConfigRoutes.routes(backend),
            SecretRoutes.routes(backend),
            SecretSourceRoutes.routes(backend),
            JobRoutes.routes(backend, reports: features.jobs),
            TimelineRoutes.routes(backend),
            AlertRoutes.routes(backend, targets: features.notifyTargets),
            CheckupRoutes.routes(
                backend, checkup: features.checkup,
                checks: [
                    ("the fleet link", FleetRoutes.check(backend)),
                    ("the delegation of the cluster domain", { try await ZoneCheck(backend).findings(for: $0) }),
                    ("backups", RiskRoutes.check(backend, standbys: features.standbyReports)),
                ]),
            DomainRoutes.routes(
                backend, web: features.webRoutes,
                check: RouteCheck(
                    backend, routes: features.webRoutes, diagnoses: features.diagnoses,
                    delegation: { try await ZoneCheck(backend).steps(for: $0) }),
                logs: features.logs),
            PolicyRoutes.routes(backend),
            QuotaRoutes.routes(backend),
            ResourceRoutes.routes(backend),
            DatabaseRoutes.routes(backend),
            AdmissionRoutes.routes(backend),
            LogTargetRoutes.routes(backend, targets: features.logTargets),
            WeightsRoutes.routes(backend, refresher: features.hubRefresher),
            HubRoutes.routes(backend),
            ExternalServiceRoutes.routes(backend),
            PageRoutes.routes(backend, listener: features.pageListener),
            MetricsRoutes.routes(backend, history: features.history),
            NodeRoutes.routes(backend, status: features.status, why: features.why),
            ProfileRoutes.routes(backend),
            ClusterRoutes.routes(backend),
            ClusterRestoreRoutes.routes(backend),
            ClusterBackupService(backend).routes,
            MembershipRoutes.routes(backend),
            DiscoveryRoutes.routes(backend),
            ComplianceRoutes.routes(backend, logTargets: features.logTargets),
            UpgradeRoutes.routes(backend),
            FleetRoutes.routes(backend),
            SecurityRoutes.routes(backend),
            NetworkRoutes.routes(backend),
            RealtimeRoutes.extending(
                EventRoutes.routes(
                    backend, status: features.status, volumes: features.volumes, history: features.history,
                    jobs: features.jobs), backend,
                status: features.status,
                history: features.history, gauges: features.gauges),
            TokenRoutes.routes(backend),
            GrantRoutes.routes(backend),
            OIDCRoutes.routes(backend),
            RegistryRoutes.routes(backend),
            SessionRoutes.routes(backend, transfers: features.transfers, sessions: features.sessions),
            MonitorRoutes.routes(backend, status: features.status, gauges: features.gauges, logs: features.logs),
            KubernetesRoutes.routes(backend, logs: features.logs),
            ComposeRoutes.routes(backend),
            ProjectRoutes.routes(backend, builder: builder),
            TemplateRoutes.routes(backend, builder: builder),
            HelmRoutes.routes(backend),
            [HelmRunRoute.route(backend)],
            ManifestRoutes.routes(backend),
            OpenAIRoutes.routes(backend),
            ModelRoutes.routes(backend),
            ManagerRoutes.routes(backend, refresher: features.hubRefresher),
            ManagerJobRoutes.routes(backend, reports: features.jobs),
            GraphQLRoutes.routes(),
            SystemRoutes.routes(backend, gauges: features.gauges, version: version),
        ]
        return RouteTable(
            routes: DeclarationRoutes.extending(groups.flatMap { $0 }, backend)
                .addingConditions(to: EditableObject.all, state: backend.state),
            errorFormats: [OpenAIRoutes.errorFormat]
        )
        .addingOpenAPI(version: version)
    }
}
