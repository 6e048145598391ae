// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import Builds
internal import DaemonSupport
internal import FeatureAPI
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Replication
internal import SourcePlan
internal import Store

package enum SourceRoutes {
    package static func routes(_ backend: NodeBackend, builder: Builder?) -> [Route] {
        let store = SourceStore(backend: backend)
        return [
            .list(SourceAPI.list) { request in
                let namespace: String? = try request.namespaceFilter()
                return try await backend.list {
                    try $0.sources(namespace: namespace).map($0.listedView)
                }
            },
            Route(SourceAPI.get, reads: .linearizable) { request in try await reply(request, store, .ok) },
            Route(SourceAPI.set, dryRun: .supported) { request in
                request.audit(action: "set-source")
                let isNew: Bool = try await set(request, store)
                return try await reply(request, store, isNew ? .created : .ok)
            },
            // It changes nothing, but it is audited, because it can send credentials to a server.
            Route(SourceAPI.plan, isImageWork: true) { request in
                request.audit(action: "plan-source")
                return try .json(try await plan(request, store, builder))
            },
            Route(SourceAPI.sync, dryRun: .supported) { request in
                try await change(request, store) { _ in }
                return try await reply(request, store, .accepted)
            },
            Route(SourceAPI.delete, dryRun: .supported) { request in
                request.audit(action: "delete-source")
                try await change(request, store) { $0.isDeleting = true }
                return APIReply(.noContent)
            },
            Route(SourceAPI.webhook) { request in
                try await Webhook(request).forward(store)
                return APIReply(.accepted)
            },
        ]
    }

    private static func reply(_ request: APIRequest, _ store: SourceStore, _ status: HTTPResponse.Status) async throws
        -> JSONReply<SourceView>
    {
        let key: ObjectKey = try request.key("app")
        let index: UInt64 = store.backend.appliedIndex
        guard let view: SourceView = try await store.view(key) else { throw SourceStore.missing(key) }
        return try .json(view, status, index: index)
    }

    private static func change(_ request: APIRequest, _ store: SourceStore, _ body: (inout Source) -> Void) async throws
    {
        let key: ObjectKey = try request.key("app")
        try await store.update(key) { (stored: inout Source?) in
            guard var source: Source = stored else { throw SourceStore.missing(key) }
            try SourceGrants.permit(plainGrant(of: request.caller), toChange: source)
            source.revision += 1
            body(&source)
            stored = source
        }
    }

    private static func plan(_ request: APIRequest, _ store: SourceStore, _ builder: Builder?) async throws
        -> ProjectReview
    {
        let key: ObjectKey = try request.key("app")
        let body: SourceSettings = try await store.completingPreviews(try request.json(for: SourceAPI.plan), of: key)
        try permitSetting(request.caller)
        try ProjectJob.check(environment: body.environment, in: key.namespace)
        try await store.backend.readBarrier(.linearizable)
        let (stored, grant): (Source?, StoredGrant) = (try await store.source(key), plainGrant(of: request.caller))
        if let stored { try SourceGrants.permit(grant, toChange: stored) }
        let settings: SourceSettings = try stored?.settings(after: body) ?? SourceSettings().applying(body)
        var source: Source = stored ?? Source(key, id: newID(), settings: settings, grant: grant)
        if stored != nil { source.change(to: settings, for: body, by: grant) }
        try SourceGrants.permit(request.caller, toRun: source)
        guard let builder else { throw Problem(.runtimeUnavailable, "this node cannot deploy projects") }
        return try await SourceReview(store: store, builder: builder, source: source, caller: request.caller)
            .perform(body)
    }

    private static func permitSetting(_ caller: Caller) throws(Problem) {
        guard caller.kind == .task || caller.kind == .fleet else { return }
        throw Problem(
            .forbidden, "\(caller) may not set a source, which would outlast its access", hint: "use an API token")
    }

    /// - Returns: whether the source is new.
    private static func set(_ request: APIRequest, _ store: SourceStore) async throws -> Bool {
        let (backend, caller): (NodeBackend, Caller) = (store.backend, request.caller)
        let key: ObjectKey = try request.key("app")
        let body: SourceSettings = try await store.completingPreviews(try request.json(for: SourceAPI.set), of: key)
        try permitSetting(caller)
        try ProjectJob.check(environment: body.environment, in: key.namespace)
        if body.environment != nil { try await backend.core.require(.level9) }
        try await backend.readBarrier(.linearizable)
        let grant: StoredGrant = try await backend.currentGrant() ?? plainGrant(of: caller)
        let (secrets, count, hasEnv, owner): ([String], Int, Bool, Caller?) = try await backend.state.read { view in
            (
                try view.secrets(namespace: key.namespace).map(\.name),
                try view.keys(SourceStore.records, prefix: "\(key.namespace)/").count,
                try view.get(SourceStore.env, key)?.sealed != nil,
                try view.get(SourceStore.records, key).map {
                    try backend.grants.resolve($0.value.grant, in: view, now: Clock.now()).caller
                }
            )
        }
        let present = owner.map { plainGrant(of: $0) }
        var keepsEnv: Bool = hasEnv
        var warnings: [String] = []
        // Every change of the variables also changes the source, so its compare-and-set covers them.
        func variableRecords() async throws -> [ChangeRecords.Item] {
            var items: [ChangeRecords.Item] = []
            warnings = []
            for ofPreviews in [false, true] {
                let stored = VariableStore(backend: backend, key: key, ofPreviews: ofPreviews)
                guard let change = try await stored.change(for: body) else { continue }
                if !ofPreviews { keepsEnv = !change.kept.isEmpty }
                warnings += change.warnings
                items.append(try await stored.item(storing: change.variables))
            }
            return items
        }
        let written: Source? = try await store.update(key, with: variableRecords) { (source: inout Source?) in
            if let source { try SourceGrants.permit(grant, toChange: source) }
            let settings: SourceSettings = try source?.settings(after: body) ?? SourceSettings().applying(body)
            var next: Source = source ?? Source(key, id: newID(), settings: settings, grant: grant)
            if let old = source {
                // Another request may have changed the owner since it was read.
                let passes = old.passes(to: grant, for: body) && old.passes(to: grant, from: present, for: body)
                next.change(to: settings, for: body, by: passes ? grant : old.grant)
            }
            // These are the settings after the request, so a new branch, path or preview is checked too.
            try SourceGrants.permit(caller, toRun: next)
            if let old = source, let owner, grant.exceeds(old.grant) || grant.exceeds(plainGrant(of: owner)) {
                try checkEdit(from: old, to: next, of: owner, keepsEnv: keepsEnv)
            }
            if let name: String = settings.secretNames.first(where: { !secrets.contains($0) }) {
                throw Problem(
                    .notFound, "secret `\(name)` does not exist",
                    advice: "create it: \(FixAction(.secretSet, [name], namespace: key.namespace))")
            }
            guard source != nil || count < SourceStore.records.limits.perNamespace else {
                throw Problem(
                    .conflict, "namespace `\(key.namespace)` already has \(count) sources",
                    hint: "delete one with `hivemind app source rm`")
            }
            source = next
        }
        for warning in warnings { RequestContext.current?.warn(warning) }
        if (try? body.url())?.scheme == .file, try await backend.state.read({ try $0.nodes().count }) > 1 {
            RequestContext.current?.warn(
                "any node can become the leader and deploy the repository that it has at this path, even an outdated one"
            )
        }
        return written?.revision == 1
    }

    private static func plainGrant(of caller: Caller) -> StoredGrant {
        var grant = StoredGrant(
            kind: caller.kind.rawValue, name: caller.label, role: caller.role, namespace: caller.namespace)
        (grant.without, grant.login) = (caller.without.isEmpty ? nil : caller.without, caller.session?.source)
        grant.token = grant.login == nil ? caller.token : nil
        return grant
    }

    /// Checks the edit of a source whose owner has fewer permissions than the caller, and says who owns it afterwards.
    private static func checkEdit(from old: Source, to new: Source, of owner: Caller, keepsEnv: Bool) throws(Problem) {
        let name: String = "`\(old.grant.name)`"
        let hint: String =
            "give everyone who can push your permissions: hivemind app source set \(old.key.argument)"
        guard new.grant != old.grant else {
            do throws(Problem) { try SourceGrants.permit(owner, toRun: new) } catch {
                throw Problem(.forbidden, "the source keeps the permissions of \(name): \(error.detail)", hint: hint)
            }
            // After a take-over, the source can have fewer permissions than its owner.
            let missing = owner.without.map(\.rawValue).joined(separator: ", ")
            RequestContext.current?.warn(
                "the source keeps the permissions of \(name), who owns it"
                    + (missing.isEmpty ? "" : ", without \(missing)"))
            return
        }
        // Variables can add anything to a Compose file.
        guard !keepsEnv || new.settings.git == old.settings.git else {
            throw Problem(
                .conflict, "the new repository would be deployed with your permissions and the variables of \(name)",
                hint: "set each of them again, remove all with --env-file '', or \(hint)")
        }
        RequestContext.current?.warn(
            "you now own the source instead of \(name): everyone who can push to its repository has your permissions")
    }
}
