// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import HTTPAPI
internal import Model
internal import SourcePlan
internal import Store

/// Empties the namespace of a preview, as a caller that is limited to that namespace.
struct PreviewRemoval: Sendable {
    let store: SourceStore
    let api: LocalAPI
    let source: Source
    let app: ObjectKey

    /// Has the limits that the owner has now. An owner who has lost access leaves no previews behind.
    static func remover(of app: ObjectKey, _ source: Source, _ grants: Grants, in view: StateView) throws -> Caller {
        let owner: Caller = try grants.resolve(source.grant, in: view, now: Clock.now()).caller
        return Caller(
            kind: .token, name: "git (\(source.grant.name))", token: source.id, role: .operator,
            namespace: app.namespace, without: owner.without)
    }

    /// Performs one step. The schedule repeats it until the preview is marked as removed.
    func perform() async throws {
        let caller: Caller = try await store.backend.state.read { [grants = store.backend.grants] in
            try Self.remover(of: app, source, grants, in: $0)
        }
        let paths: [String]? = try await store.backend.state.read { try nextPaths($0) }
        var failure: SourceFailure?
        for path in paths ?? [] {
            let reply: LocalReply = await api.call(
                LocalCall("DELETE", "/v1/\(percentEncoded(path, keeping: "/"))"), as: caller)
            do { if reply.status != 404 { try reply.check() } } catch { failure = SourceFailure(error: error) }
        }
        try await store.update(source) { current in
            guard var preview: Deployment = current[app], preview.phase == .removing else { return }
            preview.failure = failure
            if paths == nil { (preview.phase, preview.success, preview.run) = (.removed, nil, nil) }
            current[app] = preview
        }
    }

    /// Workloads go first, because they use the rest. Nil if nothing is left.
    private func nextPaths(_ view: StateView) throws -> [String]? {
        let namespace: String = app.namespace
        let apps: [AppRow] = try view.apps(namespace: namespace)
        var paths: [String] = try view.webRoutes(namespace: namespace).map { "routes/\($0.address)" }
        paths += try view.crons(namespace: namespace).map { "crons/\($0.key.name)" }
        paths += apps.filter { !$0.deleting }.map { "apps/\($0.key.name)" }
        guard paths.isEmpty, apps.isEmpty else { return paths }
        paths += try view.jobs(namespace: namespace).filter(\.state.isEnded).map { "jobs/\($0.key.name)" }
        paths += try view.volumes(namespace: namespace).filter { !$0.deleting }.map { "volumes/\($0.key.name)" }
        paths += try view.secrets(namespace: namespace).map { "secrets/\($0.name)" }
        paths += try view.configs(namespace: namespace).map { "configs/\($0.name)" }
        return paths.nilIfEmpty
    }
}
