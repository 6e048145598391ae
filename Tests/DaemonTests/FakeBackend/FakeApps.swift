// SPDX-License-Identifier: Apache-2.0
import Model
import Synchronization

import enum Store.Precondition

@testable import Daemon

extension FakeBackend {
    func apps(namespace: String?) async throws -> ItemList<AppView> {
        if let fault { throw fault }
        return ItemList(items: namespace == nil || namespace == "default" ? [Self.view("web")] : [], index: 9)
    }

    func app(_ key: ObjectKey) async throws -> AppView {
        try known(key)
        return Self.view(key.name)
    }

    func guideRollout(
        _ key: ObjectKey, _ step: RolloutRequest.Step, idempotencyKey: String?
    ) async throws -> Written<AppView> {
        try await restartApp(key, idempotencyKey: idempotencyKey)
    }

    func putApp(
        _ spec: AppSpec, _ condition: Precondition, canary: CanaryShare?, pull: [String: PullPolicy]
    ) async throws -> Written<AppView> {
        let unchanged = state.withLock { state in
            state.puts.append((spec, condition))
            return state.unchanged
        }
        return Written(value: Self.view(spec.key.name), created: true, index: 11, operation: unchanged ? nil : "op1")
    }

    func putApp(
        _ spec: AppSpec, _ condition: Precondition, plan id: String, given: [String: String], pull: [String: PullPolicy]
    ) async throws -> Written<AppView> {
        guard id == "5-plan" else { throw Problem(.preconditionFailed, "the plan does not hold any more") }
        return try await putApp(spec, condition, canary: nil, pull: pull)
    }

    func planApp(_ spec: AppSpec, given: [String: String], expecting id: String?, pull: [String: PullPolicy])
        async throws -> AppPlanView
    {
        guard id == nil || id == "5-plan" else {
            throw Problem(.preconditionFailed, "the plan does not hold any more")
        }
        var service = ServicePlanView(name: "web", action: .added, changes: [])
        service.nodes = [PlacementPlanView(node: "n1", starts: 1, stays: 0, image: .registry)]
        service.image = ImagePlanView(name: "nginx", digest: "sha256:00", isInRegistry: true)
        return AppPlanView(
            id: "5-plan", name: spec.key.name, namespace: spec.key.namespace, version: nil, services: [service],
            warnings: nil)
    }

    func scaleApp(
        _ key: ObjectKey, _ request: ScaleRequest, idempotencyKey: String?
    ) async throws -> Written<AppView> {
        try known(key)
        state.withLock { $0.idempotencyKeys.append(idempotencyKey) }
        return Written(value: Self.view(key.name), created: false, index: 12, operation: "op2")
    }

    func restartApp(_ key: ObjectKey, idempotencyKey: String?) async throws -> Written<AppView> {
        try known(key)
        state.withLock { $0.idempotencyKeys.append(idempotencyKey) }
        return Written(value: Self.view(key.name), created: false, index: 13, operation: "op3")
    }

    func stopApp(_ key: ObjectKey, idempotencyKey: String?) async throws -> Written<AppView> {
        try await restartApp(key, idempotencyKey: idempotencyKey)
    }

    func startApp(_ key: ObjectKey, idempotencyKey: String?) async throws -> Written<AppView> {
        try await restartApp(key, idempotencyKey: idempotencyKey)
    }

    func changeService(
        _ name: String, of key: ObjectKey, _ action: ServiceAction, idempotencyKey: String?
    ) async throws -> Written<AppView> { try await restartApp(key, idempotencyKey: idempotencyKey) }

    func renameApp(_ key: ObjectKey, to name: String, idempotencyKey: String?) async throws -> Written<AppView> {
        try known(key)
        return Written(value: Self.view(name), created: false, index: 12, operation: nil)
    }

    func releases(_ key: ObjectKey, withSpecs: Bool) async throws -> ItemList<ReleaseView> {
        try known(key)
        let services = withSpecs ? [ServiceSpec(name: "web", image: "nginx", environment: ["TOKEN": "x"])] : nil
        return ItemList(
            items: [
                ReleaseView(
                    release: 1, current: true, image: "nginx", changes: nil, createdAt: Self.epoch, services: services)
            ], index: 7)
    }

    /// What release 2 was mounts a path of the node.
    func rollBackApp(
        _ key: ObjectKey, to release: Int?, idempotencyKey: String?,
        judge: @Sendable (AppSpec) throws -> Void
    ) async throws -> Written<AppView> {
        let mounts = release == 2 ? [MountSpec(source: .bind("/srv"), target: "/srv")] : []
        try judge(AppSpec(key: key, services: [ServiceSpec(name: "web", image: "nginx", mounts: mounts)]))
        return try await restartApp(key, idempotencyKey: idempotencyKey)
    }

    func deleteApp(_ key: ObjectKey, _ condition: Precondition) async throws -> UInt64 {
        try known(key)
        return 14
    }

    func operation(_ id: String) async throws -> OperationView {
        throw Problem(.notFound, "no operation `\(id)`")
    }

    func checkCompose(_ request: ComposeCheckRequest, namespace: String) async throws -> ComposeCheckView {
        ComposeCheckView(
            app: request.name, services: [ServiceSpec(name: "web", image: "nginx")],
            findings: [.init(.honoured, service: "web", key: "image", "", file: "compose.yaml", line: 2)])
    }

    func checkModel(_ request: ServedModelCheckRequest) async throws -> ServedModelReport {
        ServedModelReport(model: "chat", items: [.init("file", .fail, request.text)])
    }

    func logs(_ key: ObjectKey, _ filter: LogFilter) async throws -> LogLines {
        try known(key)
        state.withLock { $0.filters.append(filter) }
        return lines()
    }

    func logs(_ selection: LogSelection) async throws -> LogLines {
        if let fault { throw fault }
        state.withLock { $0.selections.append(selection) }
        return lines()
    }

    func autoscaling(of key: ObjectKey) async throws -> ItemList<AutoscaleView> { ItemList(items: [], index: 1) }

    func autoscale(_ key: ObjectKey, _ rule: AutoscaleRequest) async throws -> AutoscaleView {
        AutoscaleView(app: key, service: key.name, rule, replicas: 1)
    }

    func endAutoscaling(of key: ObjectKey, service: String?) async throws -> UInt64 { 1 }
}
