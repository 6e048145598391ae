// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import BaseText
package import Model

/// The status of a served model as the last events reported it, and the events that a change causes. Pure.
package struct ModelStatus: Hashable, Codable, Sendable {
    package enum Phase: String, Hashable, Codable, Sendable, CaseIterable {
        case activating, active, failed, deactivating, inactive
        /// Stopping, but a container cannot be stopped.
        case stuck
    }

    package var phase: Phase
    /// As in `GET /v1/models`, or `deleted`.
    package var state: String
    package var runtime: String
    package var version: Int
    package var replicas: Int
    package var readyReplicas: Int
    package var error: String?
    /// The ID of the app's rollout, if that has failed. An app keeps it when it is stopped and started again.
    var failedRollout: String?

    package init(phase: Phase, state: String, runtime: String, version: Int, replicas: Int, readyReplicas: Int) {
        self.phase = phase
        self.state = state
        self.runtime = runtime
        self.version = version
        self.replicas = replicas
        self.readyReplicas = readyReplicas
    }

    /// - Parameter tasks: the tasks of the app that have not ended.
    /// - Returns: nil for an app that serves no model.
    package init?(_ app: AppView, tasks: Tasks, after previous: ModelStatus?) {
        guard let model = ServedModelView(app) else { return nil }
        self.init(
            phase: .activating, state: model.state, runtime: model.runtime, version: model.version,
            replicas: model.replicas.desired, readyReplicas: model.replicas.ready)
        let rollout: RolloutView.State? = app.rollout?.state
        failedRollout = rollout == .failed || rollout == .rolledBack ? app.rollout?.id : nil
        let wasActive: Bool = previous?.phase == .active && previous?.version == version
        if app.status == .stopped || app.status == .deleting {
            phase = tasks.count == 0 ? .inactive : tasks.obstacle == nil ? .deactivating : .stuck
            error = tasks.obstacle
        } else if rollout == .running {
            // A canary that rests is as far as this activation goes without a promotion.
            phase = app.rollout?.rest == .canary || wasActive ? .active : .activating
        } else if failedRollout != nil, failedRollout != previous?.failedRollout || previous?.phase == .failed {
            phase = .failed
            error = (app.rollout?.reason ?? model.reason)?.message ?? "the rollout failed"
        } else if wasActive || [.running, .asleep, .completed].contains(app.status) {
            phase = .active
        }
    }

    package struct Tasks: Sendable {
        var count: Int
        /// Why one of them cannot stop.
        var obstacle: String?

        package init(count: Int, obstacle: String? = nil) {
            self.count = count
            self.obstacle = obstacle
        }
    }

    /// The status once the app is gone.
    package var deleted: ModelStatus {
        ModelStatus(
            phase: .inactive, state: "deleted", runtime: runtime, version: version, replicas: 0, readyReplicas: 0)
    }

    /// Every `completed` and `failed` follows its `started`, even if the phase between them was too short to be seen.
    package func events(of key: ObjectKey, after previous: ModelStatus?) -> [Announcement] {
        guard self != previous else { return [] }
        let before: Phase = previous?.phase ?? .inactive
        var steps: [(type: String, error: String?)] = []
        let isUp: Bool = [.activating, .active, .failed].contains(phase)
        let isNewVersion: Bool = isUp && previous?.version != version
        if before == .activating, !isUp || isNewVersion {
            steps.append(("activation.failed", isUp ? "a newer version replaced it" : "the model was deactivated"))
        }
        if before == .deactivating, isUp { steps.append(("deactivation.failed", "the model was activated again")) }
        if phase != before || isNewVersion {
            let noun: String = isUp ? "activation" : "deactivation"
            let hasStarted: Bool = isUp ? before == .activating && !isNewVersion : before == .deactivating
            if !hasStarted { steps.append(("\(noun).started", nil)) }
            if phase == .active || phase == .inactive { steps.append(("\(noun).completed", nil)) }
            if phase == .failed || phase == .stuck { steps.append(("\(noun).failed", error)) }
        }
        steps.append(("status.updated", error))
        return steps.map { type, error in
            var data: [String: JSONValue] = [
                "modelId": .text(key.name), "namespace": .text(key.namespace), "state": .text(state),
                "previousState": previous.map { .text($0.state) } ?? .null, "runtime": .text(runtime),
                "version": .integer(Int64(version)), "replicas": .integer(Int64(replicas)),
                "readyReplicas": .integer(Int64(readyReplicas)),
            ]
            data["error"] = error.map { .text($0) }
            return Announcement(
                kind: "model", type: "model.\(type)", namespace: key.namespace, name: key.name, data: data)
        }
    }
}
