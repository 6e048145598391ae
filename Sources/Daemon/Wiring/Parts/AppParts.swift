// SPDX-License-Identifier: Apache-2.0
internal import Alerts
internal import Automation
internal import Backend
internal import Controllers
internal import CustomResources
internal import Findings
internal import FleetLink
internal import GitSources
internal import Images
internal import Model
internal import ProjectDeploys
internal import Replication
internal import SecretSources
internal import Secrets
internal import SimulatedEffects
internal import Store

// The features that deploy and run apps.
extension NodeParts {
    func jobs() -> FeatureParts {
        FeatureParts(
            services: [JobTimer(backend: backend, metrics: metrics)],
            controllers: [JobMessenger(core: core, state: state, notifier: notifier)])
    }

    func scaling() -> FeatureParts {
        FeatureParts(
            services: LimitKeeper(backend: backend).map { [$0] } ?? [],
            controllers: [
                Autoscaler(backend: backend, history: features.history, log: log),
                VerticalAutoscaler(backend: backend, history: features.history),
                CanaryWatcher(backend: backend, logs: features.logs, log: log),
            ])
    }

    func resources() -> FeatureParts {
        HelmRoutes.register(backend)
        return FeatureParts(controllers: [ResourceCollector(backend: backend)], subjects: [WhySubject.resources])
    }

    func gitSources() -> FeatureParts {
        ProjectRoutes.register(backend)
        builder.register(sessions: sessions)
        let sources = SourceController(
            backend: backend, routes: routes, metrics: metrics, builder: builder,
            rollout: CommitRollout(backend, operations: features.operations, logs: features.logs),
            dataDirectory: dataDirectory)
        return FeatureParts(
            services: [SourceCleaner(controller: sources, disk: disk)], controllers: [sources],
            findings: [SourceReports.findings], subjects: [WhySubject.gitSources],
            alerts: [{ [state] _, now in try await SourceReports.alerts(state, now: now) }])
    }

    func automation() -> FeatureParts {
        backend.register(DeclarationCheck())
        backend.register(UpdateCheck())
        DeclarationController.registerReleaseCheck(with: backend)
        let declarations = DeclarationController(backend: backend)
        return FeatureParts(
            controllers: [declarations, UpdateController(backend: backend)], findings: [DeclarationRoutes.findings],
            alerts: [
                { try await declarations.alerts(known: $0, now: $1) },
                { [state] _, now in try await state.read { try UpdateAlerts.all(in: $0, now: now) } },
            ])
    }

    func secrets() -> FeatureParts {
        ClusterKeyCall.register(with: calls)
        SealCall.register(with: calls)
        return FeatureParts(
            controllers: [SecretRefresher(backend: backend)],
            alerts: [{ [state] _, now in try await SecretRefresher.alerts(state, now: now) }])
    }

    func imageCopies() -> FeatureParts {
        ImageCall.register(with: calls, runtime: effects.runtime, disk: disk)
        guard peers != nil, !(effects.runtime is SimulatedRuntime) else { return FeatureParts() }
        return FeatureParts(services: [
            ImageReplicator(disk: disk, calls: calls, proposals: core.proposals),
            ImagePrefetcher(disk: disk, proposals: core.proposals),
        ])
    }

    func fleet() -> FeatureParts {
        let link = LinkController(backend: backend, history: features.history, routes: routes, metrics: metrics)
        link.register()
        return FeatureParts(controllers: [link], alerts: [{ try await link.alerts(known: $0, now: $1) }])
    }
}
