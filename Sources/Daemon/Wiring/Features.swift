// SPDX-License-Identifier: Apache-2.0
internal import Alerts
internal import AppManagement
internal import ClusterAdmin
internal import HTTPAPI
internal import ModelWeights
internal import Routes
internal import Telemetry
internal import VolumeData

/// The features that need more than the backend. `NodeParts` creates each once, and hands it to its routes and users.
struct Features: Sendable {
    let volumes: ClusterVolumes
    let transfers: VolumeTransfers
    let standbyReports: StandbyReports
    let hubRefresher: HubRefresher
    let history: MetricHistory
    let gauges: NodeGauges
    let logTargets: LogTargets
    let notifyTargets: NotifyTargets
    let status: NodeStatus
    let webRoutes: WebRoutes
    let logs: AppLogs
    let jobs: JobReports
    let operations: Operations
    let diagnoses: Diagnoses
    let why: Why
    let checkup: ClusterCheckup
    let sessions: OpenSessions = OpenSessions()
    let pageListener: PageListener
}
