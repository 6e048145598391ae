// SPDX-License-Identifier: Apache-2.0
internal import Alerts
internal import AppManagement
internal import Backend
internal import ClusterBackups
internal import ContainerRuntime
internal import Controllers
internal import Databases
internal import Findings
internal import GitSources
internal import Images
internal import Model
internal import ModelWeights
internal import NodeAgent
internal import Routes
internal import Standby
internal import Store
internal import VolumeData
internal import WebRouting

// The features that store data.
extension NodeParts {
    func disks() -> FeatureParts {
        var parts = FeatureParts(services: [
            DiskCleaner(disk: disk, sourceCaches: SourceCaches.names(in:)),
            DiskWatcher(node: id, core: core, disk: disk, log: log),
        ])
        if let runtime = effects.runtime as? ContainerdRuntime {
            parts.services.append(
                DiskGuard(core: core, reserve: runtime.reserve) { [webObstacles] in
                    webObstacles.all.contains { $0.reason.code == .noSpace }
                })
        }
        return parts
    }

    func volumeData() -> FeatureParts {
        VolumeCall.register(with: calls, local: volumes, sessions: sessions)
        return FeatureParts(
            services: [
                VolumeMover(
                    node: id, core: core, state: state, stream: VolumeStream(local: volumes), volumes: effects.volumes,
                    log: log),
                restorer,
                VolumePauses(backend),
                VolumeWatcher(node: id, core: core, volumes: effects.volumes, log: log),
                VolumeBackupMaker(
                    node: id, core: core, state: state, runtime: effects.runtime, volumes: effects.volumes,
                    places: BackupPlaces(seal: seal), snapshots: volumes.snapshots, log: log,
                    permit: { [backend] in try await backend.permit(running: CoreWork($0.volume, .backup($0.rule))) }),
            ],
            controllers: [VolumeMoveController(core: core, log: log)], findings: [.sharedWrites])
    }

    func standbys() -> FeatureParts {
        let service = StandbyService(host: node.standbyHost, backend: backend)
        service.register(sessions, reports: features.standbyReports)
        return FeatureParts(
            services: [service], controllers: [StandbyController(core: core)],
            findings: [.failovers, features.standbyReports.findings], alerts: [{ _, _ in try await service.alerts() }])
    }

    func databases() -> FeatureParts {
        let databases = DatabaseOperator(backend: backend, volumes: features.volumes, dataDirectory: dataDirectory)
        return FeatureParts(
            controllers: [databases, databases.toolsUpdate], findings: [.databases], subjects: [WhySubject.databases],
            alerts: [{ _, _ in try await databases.alerts() }])
    }

    func clusterBackups() -> FeatureParts {
        ClusterRestoreRoutes.register(backend)
        let backups = ClusterBackupService(backend)
        return FeatureParts(
            controllers: backups.controllers(transfers: features.transfers) + [
                RestoreController(backend: backend, webRoutes: features.webRoutes),
                RestoreCopier(backend: backend, transfers: features.transfers),
            ],
            findings: [.restores], alerts: [{ _, _ in try await backups.alerts() }])
    }

    func models() -> FeatureParts {
        let desk = WeightsDesk()
        ModelCall.register(with: calls, volumes: effects.volumes, desk: desk, sessions: sessions)
        return FeatureParts(
            services: [
                WeightsKeeper(
                    node: id, core: core, state: state, seal: seal, calls: calls, volumes: effects.volumes, desk: desk,
                    log: log),
                HubRenewer(catalogue: HubCatalogue(beside: state), log: log),
            ],
            controllers: [
                HubSync(backend: backend, refresher: features.hubRefresher, metrics: metrics),
                ModelWatcher(backend: backend), WeightsUseRecorder(backend: backend),
            ])
    }
}
