// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
internal import FeatureAPI
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Replication
internal import Secrets
internal import SourcePlan
internal import Store

package enum SourceRoutes {

    package static func routes(_ backend: NodeBackend) -> [Route] {
        let store = SourceStore(backend: backend)
        return [
            Route(SourceAPI.list, reads: .local) { request in
                let namespace: String? = try request.namespaceFilter()
                let list: ItemList<SourceView> = try await backend.list {
                    try $0.sources(namespace: namespace).map($0.view)
                }
                return try .json(list, index: list.index)
            },
            Route(SourceAPI.get, reads: .linearizable) { request in try await reply(request, store, .ok) },
            Route(SourceAPI.set, dryRun: .supported) { request in
                request.audit(action: "set-source")
                let isNew: Bool = try await set(request, store)
                return try await reply(request, store, isNew ? .created : .ok)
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
            try permit(request.caller, toChange: source)
            source.revision += 1
            body(&source)
            stored = source
        }
    }

    /// - Returns: whether the source is new.
    private static func set(_ request: APIRequest, _ store: SourceStore) async throws -> Bool {
        let (backend, caller): (NodeBackend, Caller) = (store.backend, request.caller)
        let key: ObjectKey = try request.key("app")
        let body: SourceSettings = try request.json(for: SourceAPI.set)
        guard caller.kind != .task, caller.kind != .fleet else {
            throw Problem(
                .forbidden, "\(caller) may not set a source, which would outlast its access", hint: "use an API token")
        }
        try await backend.core.require(.level6)
        try await backend.readBarrier(.linearizable)
        var owner = Source.Owner(name: caller.label)
        (owner.namespace, owner.without, owner.login) = (caller.namespace, caller.without, caller.session?.source)
        if caller.kind == .token { owner.token = caller.token }
        var files: [ChangeRecords.Item] = []
        for case (let type, let text?) in [
            (SourceStore.env, body.env), (SourceStore.previewEnv, body.previewEnv),
        ] {
            // Sealing may create the cluster key, which a dry run must not do.
            let sealed: String? = DryRun.current == nil && !text.text.isEmpty ? try await backend.seal.seal(text) : nil
            files.append(try type.put(key, NoValue(), sealed: sealed))
        }
        let (secrets, count): ([String], Int) = try await backend.state.read {
            (
                try $0.secrets(namespace: key.namespace).map(\.name),
                try $0.keys(SourceStore.records, prefix: "\(key.namespace)/").count
            )
        }
        let written: Source? = try await store.update(key, with: files) { (source: inout Source?) in
            if let source { try permit(caller, toChange: source) }
            let settings: SourceSettings = try source?.settings(after: body) ?? SourceSettings().applying(body)
            try permit(request, toUse: settings)
            if let name: String = settings.secretNames.first(where: { !secrets.contains($0) }) {
                throw Problem(
                    .notFound, "secret `\(name)` does not exist", hint: "create it: hivemind secret set \(name)")
            }
            guard source != nil || count < SourceStore.records.limits.perNamespace else {
                throw Problem(
                    .conflict, "namespace `\(key.namespace)` already has \(count) sources",
                    hint: "delete one with `hivemind app source rm`")
            }
            source?.change(to: settings, for: body, by: owner)
            source = source ?? Source(key, id: newID(), settings: settings, owner: owner)
        }
        if (try? body.url())?.scheme == .file, try await backend.state.read({ try $0.nodes().count }) > 1 {
            RequestContext.current?.warn(
                "any node can become the leader and deploy the repository that it has at this path, even an outdated one"
            )
        }
        return written?.revision == 1
    }

    private static func permit(_ caller: Caller, toChange source: Source) throws(Problem) {
        guard caller.namespace == nil || source.owner.namespace != nil,
            caller.without.allSatisfy(source.owner.without.contains)
        else {
            throw Problem(
                .forbidden,
                "\(caller) has fewer permissions than `\(source.owner.name)`, who set the source of app `\(source.key)`",
                hint: "ask an operator whose token has no limits")
        }
    }

    private static func permit(_ request: APIRequest, toUse settings: SourceSettings) throws(Problem) {
        // The caller chooses the server that receives the secret.
        if !settings.secretNames.isEmpty { try request.permit(.write, .secret) }
        let caller: Caller = request.caller
        let url: GitURL = try settings.url()
        // These are the settings after the request, so a new branch, path or preview of such a source is checked too.
        guard url.scheme != .file || caller.role == .admin && !caller.isRestricted else {
            throw Problem(
                .forbidden, "\(caller) may not use a repository on the node's file system",
                hint: "use an https or ssh URL, or ask an admin whose token has no limits")
        }
        guard caller.isRestricted else { return }
        let hint: String = "ask an operator whose token has no limits"
        guard caller.namespace == nil || settings.previewDomain == nil else {
            throw Problem(
                .forbidden, "\(caller) is limited to one namespace, and each preview needs its own", hint: hint)
        }
        guard url.scheme != .git || url.hasRemoteAddress else {
            throw Problem(
                .forbidden, "\(caller) may use the git protocol only with the IPv4 address of another machine",
                hint: "use https or ssh, or \(hint)")
        }
        // As for backups: a web server without a trusted certificate may be one that only the node may reach.
        guard url.scheme != .http, settings.ca == nil else {
            throw Problem(
                .forbidden, "\(caller) may not use plain http or a CA of its own for a repository",
                hint: "use https or ssh, or \(hint)")
        }
    }
}
