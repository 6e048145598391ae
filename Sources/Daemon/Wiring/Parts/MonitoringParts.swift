// SPDX-License-Identifier: Apache-2.0
internal import Alerts
internal import AppManagement
internal import Backend
internal import ClusterBackups
internal import Compliance
internal import Control
internal import HTTPAPI
internal import Logs
internal import NodeAgent
internal import Profiler
internal import Replication
internal import Telemetry

// The features that observe the cluster.
extension NodeParts {
    func metricHistory() -> FeatureParts {
        NodeObserver(backend, requests: requests, publisher: publisher, webObstacles: webObstacles).register()
        MetricsCall.register(with: calls, store: history)
        ProfileRoutes.register(backend)
        backend.controllers.register(with: calls)
        metrics.include { [runner = backend.controllers] in runner.metricsText }
        var parts = FeatureParts()
        if let runtime = effects.runtime as? any TaskCounting {
            parts.services.append(
                MetricsSampler(
                    own: id, state: state, core: core, runtime: runtime, networking: effects.networking,
                    names: effects.names, api: metrics, store: history))
        }
        if let runtime = effects.runtime as? any DeviceFinding {
            parts.services.append(DeviceWatcher(node: id, core: core, state: state, runtime: runtime, log: log))
        }
        return parts
    }

    func logShipping() -> FeatureParts {
        let copies = LogCopies(dataDirectory: dataDirectory)
        LogCall.register(with: calls, logs: logs, progress: jobProgress, copies: copies)
        LogTargetCall.register(with: calls, desk: logTargetDesk)
        var parts = FeatureParts(controllers: [DeployTracer(desk: logTargetDesk)])
        if let runtime = effects.runtime as? any LogPaging {
            parts.services.append(
                LogShipping(
                    desk: logTargetDesk, proposals: core.proposals, runtime: runtime, dataDirectory: dataDirectory,
                    log: log))
        }
        if let runtime = effects.runtime as? any LogTailing {
            parts.services.append(LogCopying(core: core, calls: calls, runtime: runtime, copies: copies, log: log))
        }
        return parts
    }

    func compliance() -> FeatureParts {
        FeatureParts(
            controllers: [ScanSchedule(backend: backend), AuditShipping(backend: backend, desk: logTargetDesk)],
            alerts: [{ [backend] _, now in try await ScanSchedule.alerts(backend, now: now) }])
    }

    func alertWatcher(_ sources: [AlertWatcher.Source]) -> any Controller {
        AlertWatcher(
            node: id, core: core, state: state, duties: peers?.duties, notifier: notifier, calls: calls,
            examine: { [diagnoses = features.diagnoses] in try await diagnoses.findings(forAlertsOf: $0, in: $1) },
            sources: sources, isExempt: { try RestoreAlerts.isExempt($0, in: $1) })
    }
}
