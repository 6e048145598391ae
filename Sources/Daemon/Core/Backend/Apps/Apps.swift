// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
internal import HTTPAPI
package import Model
internal import NodeAgent
internal import Orchestrator
internal import Replication
package import Store

/// Apps and their rollouts.
package struct Apps: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    package func apps(namespace: String?) async throws -> ItemList<AppView> {
        let reasons = PlacementReasons(backend.core)
        return try await backend.list { state in
            var reasons = reasons
            return try AppPicture.all(state, namespace: namespace).map {
                Views.app($0, placement: try reasons.reason(for: $0, state))
            }
        }
    }

    package func app(_ key: ObjectKey) async throws -> AppView {
        let reasons = PlacementReasons(backend.core)
        let question = try await StateQuestion(SharedReads.App(key: key, placement: reasons.known(of: key)), backend)
        let view: AppView? = try await backend.sharedReads.apps.answer(to: question) {
            try await backend.state.read { state -> AppView? in
                var reasons = reasons
                guard let picture = try AppPicture(state, key) else { return nil }
                var view = Views.app(picture, placement: try reasons.reason(for: picture, state))
                view.warnings = try PlacementReasons.idle(picture, state)
                if let wait = try NodeWait.warning(for: picture, state) {
                    view.warnings = (view.warnings ?? []) + [wait]
                }
                view.reason = try Self.delayOfDeletion(of: key, in: state) ?? view.reason
                let former = try state.formerNames(of: key)
                if !former.isEmpty { view.formerNames = former }
                if !view.ports.isEmpty, let own = try state.node(backend.identity.id) {
                    view.publicAddress = try state.publicAddresses(of: own).first?.v4?.description
                }
                return view
            }
        }
        guard var view else { throw try await backend.state.read { try Self.unknownApp(key, in: $0) } }
        let obstacles = backend.networkRepair.obstacles
        if !view.ports.isEmpty, !obstacles.isEmpty { view.warnings = (view.warnings ?? []) + obstacles }
        return view
    }

    /// A deleted app stays until its tasks have ended, and a task with a volume ends only on its node.
    package static func delayOfDeletion(of key: ObjectKey, in state: StateView) throws -> Reason? {
        guard try state.app(key)?.deleting == true else { return nil }
        for node in try state.nodes() where node.liveness == .down {
            guard try state.livingTasks(node: node.id).contains(where: { $0.app == key }) else { continue }
            return Reason(
                .nodeLost, "the deletion waits for node `\(node.name)`, which is down and has a task of the app",
                advice:
                    "start that node, or remove it if it is permanently lost: \(FixAction(.nodeRemove, [node.name]))")
        }
        return nil
    }

    /// Its tasks end; all else stays for `startApp`.
    package func stopApp(_ key: ObjectKey, idempotencyKey: String?) async throws -> Written<AppView> {
        let (index, _) = try await backend.write(.stopApp(AppChange(app: key)), idempotencyKey: idempotencyKey)
        return Written(value: try await app(key), created: false, index: index, operation: nil)
    }

    /// With an operation where its release has yet to show that it works.
    package func startApp(_ key: ObjectKey, idempotencyKey: String?) async throws -> Written<AppView> {
        let (index, effect) = try await backend.write(.startApp(AppChange(app: key)), idempotencyKey: idempotencyKey)
        return try await written(key, index, effect)
    }

    /// One service of it; the others go on.
    package func changeService(
        _ name: String, of key: ObjectKey, _ action: ServiceAction, idempotencyKey: String?
    ) async throws -> Written<AppView> {
        let (index, effect) = try await backend.write(
            .changeService(ChangeService(app: key, service: name, action: action)), idempotencyKey: idempotencyKey)
        return try await written(key, index, effect)
    }

    /// Its tasks run on.
    /// - Throws: `conflict` where that name is taken, or a release is coming in.
    package func renameApp(_ key: ObjectKey, to name: String, idempotencyKey: String?) async throws -> Written<AppView>
    {
        let (index, _) = try await backend.write(
            .renameApp(RenameApp(app: key, name: name)), idempotencyKey: idempotencyKey)
        let view = try await app(key.sibling(name))
        return Written(value: view, created: false, index: index, operation: nil)
    }

    /// With an operation where something goes on.
    package func guideRollout(
        _ key: ObjectKey, _ step: RolloutRequest.Step, idempotencyKey: String?
    ) async throws -> Written<AppView> {
        let (index, effect) = try await backend.write(
            .guideRollout(GuideRollout(app: key, step: .take(step))), idempotencyKey: idempotencyKey)
        return try await written(key, index, effect)
    }

    package func scaleApp(
        _ key: ObjectKey, _ request: ScaleRequest, idempotencyKey: String?
    ) async throws -> Written<AppView> {
        let services = try await backend.state.read { try $0.services(namespace: key.namespace, app: key.name) }
            .filter { !$0.removed }
        guard !services.isEmpty else { throw Self.unknownApp(key) }
        let name: String
        if let service = request.service {
            name = service
        } else if services.count == 1 {
            name = services[0].name
        } else if services.contains(where: { $0.name == key.name }) {
            name = key.name
        } else {
            throw Problem(
                .badRequest, "app `\(key)` has more than one service",
                hint: "specify a service: \(services.map(\.name).joined(separator: ", "))")
        }
        let (index, _) = try await backend.write(
            .scaleService(ScaleService(app: key, service: name, replicas: request.replicas)),
            idempotencyKey: idempotencyKey)
        return Written(value: try await app(key), created: false, index: index, operation: nil)
    }

    package func restartApp(_ key: ObjectKey, idempotencyKey: String?) async throws -> Written<AppView> {
        let (index, effect) = try await backend.write(.restartApp(AppChange(app: key)), idempotencyKey: idempotencyKey)
        return try await written(key, index, effect)
    }

    /// The reply to a write of the app. It names the rollout that the write has started, if any.
    package func written(_ key: ObjectKey, _ index: UInt64, _ effect: Applied.Effect) async throws -> Written<AppView> {
        var operation: String?
        if case .rollout(let id, _) = effect { operation = id }
        return Written(value: try await app(key), created: false, index: index, operation: operation)
    }

    /// Starts the removal; the app is listed as `deleting` until its last task is gone.
    package func deleteApp(_ key: ObjectKey, _ condition: Precondition) async throws -> UInt64 {
        let origins = try await backend.state.read { try $0.unrecordedOrigins(of: key) }
        let index = try await backend.write(.deleteApp(AppChange(app: key, condition: condition))).index
        await VolumeOwners(backend).record(origins)
        return index
    }

    /// The containers of a job go by its id: whoever says its name is told that.
    static func unknownApp(_ key: ObjectKey, in state: StateView) throws -> Problem {
        guard let job = try state.jobs(namespace: key.namespace, name: key.name, limit: 1).first else {
            return unknownApp(key)
        }
        return Problem(
            .notFound, "no app `\(key)`",
            advice: "a job has that name: use its id `\(job.key.name)`, or run `\(FixAction(.jobLogs, key))`")
    }

    package static func unknownApp(_ key: ObjectKey) -> Problem {
        let other: String = key.namespaceFlag.isEmpty ? "; for one in another namespace, add --namespace" : ""
        return Problem(
            .notFound, "no app `\(key)`", hint: "run `hivemind app ls\(key.namespaceFlag)` to list the apps\(other)")
    }
}

extension ServiceRow {
    /// The spec with the current number of replicas.
    package var deployed: ServiceSpec {
        var copy: ServiceSpec = spec
        if !copy.isGlobal { copy.replicas = replicas }
        return copy
    }
}
