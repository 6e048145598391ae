// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import Builds
internal import DaemonSupport
internal import FeatureAPI
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import ProjectDeploys
internal import Replication
internal import Store

/// The routes for templates and their sources. The daemon keeps nothing of them in memory.
package enum TemplateRoutes {
    package static func routes(_ backend: NodeBackend, builder: Builder?) -> [Route] {
        /// `ProjectRoutes` deletes what a crash has left here.
        @Sendable func workplace() throws(Problem) -> (builder: Builder, scratch: ScratchDirectories) {
            guard let builder else { throw Problem(.runtimeUnavailable, "this node cannot read templates") }
            return (builder, ScratchDirectories.forRequests(in: builder.configuration.dataDirectory))
        }
        @Sendable func download(_ source: inout TemplateSource, _ request: APIRequest) async throws -> TemplateCatalog {
            let limits: AuthorLimits = try source.authorLimits(on: request.caller)
            let reader = CatalogDownload(backend: backend, scratch: try workplace().scratch, caller: limits.caller)
            do { return try await reader.read(&source) } catch let problem as Problem {
                throw limits.explained(problem.fields == nil ? problem.at("location") : problem)
            }
        }
        return [
            .list(TemplateAPI.sources, reads: .linearizable) { request in
                try await backend.list {
                    try $0.templateSources(nil).map { $0.view(for: request.caller) }
                }
            },
            Route(TemplateAPI.source, reads: .linearizable) { request in try await reply(request, .ok, backend) },
            Route(TemplateAPI.putSource, isImageWork: true, takesCondition: true) { request in
                request.audit(name: request.name, namespace: "")
                let body: TemplateSourceRequest = try request.json(for: TemplateAPI.putSource)
                var source: TemplateSource = try CatalogDownload.source(
                    named: request.name, body, namespace: try request.namespace())
                source.limits = try await authorLimits(of: source, storedBy: request.caller, backend)
                let catalog: TemplateCatalog =
                    if let files: [String: String] = body.files {
                        try await TemplateWorker.run(.read(files: files), for: request.caller.share)
                    } else {
                        try await download(&source, request)
                    }
                let isNew: Bool = try await store(source, catalog, if: try request.condition(), backend)
                return try await reply(request, isNew ? .created : .ok, backend)
            },
            Route(TemplateAPI.updateSource, isImageWork: true) { request in
                request.audit(name: request.name, namespace: "")
                try await backend.readBarrier(.linearizable)
                let stored = try await backend.state.read { try $0.templateSources(request.name)[0] }
                var source: TemplateSource = stored.value
                guard source.view.kind != .folder else {
                    throw Problem(
                        .conflict, "source `\(request.name)` is a folder, which only its client can read",
                        hint: "add the folder again under the same name")
                }
                let catalog: TemplateCatalog = try await download(&source, request)
                // A slow download must not bring back a source that was deleted or changed meanwhile.
                _ = try await store(source, catalog, if: .version(stored.version), backend)
                return try await reply(request, .ok, backend)
            },
            Route(TemplateAPI.deleteSource, takesCondition: true, dryRun: .supported) { request in
                request.audit(name: request.name, namespace: "")
                try await backend.readBarrier(.linearizable)
                _ = try await backend.state.read { try $0.templateSources(request.name).count }
                let item: ChangeRecords.Item = TemplateSource.records.delete(request.name, if: try request.condition())
                try await backend.write(.records([item]))
                return APIReply(.noContent)
            },
            .list(TemplateAPI.list, reads: .linearizable) { request in
                let search: String = String((request.query["search"] ?? "").prefix(200))
                return try await backend.list { view in
                    try view.templateSources(request.query["source"]).flatMap(\.value.summaries)
                        .filter { search.isEmpty || $0.matches(search) }
                        .sorted { ($0.name.lowercased(), $0.source) < ($1.name.lowercased(), $1.source) }
                }
            },
            Route(TemplateAPI.get, reads: .linearizable) { request in
                try .json(try await backend.state.read { try $0.template(request.name, of: request.query["source"]) })
            },
            Route(TemplateAPI.deploy, isImageWork: true, takesCondition: true, dryRun: .handled) { request in
                request.audit(action: "put")
                let body: TemplateDeployRequest = try request.json(for: TemplateAPI.deploy)
                let (builder, scratch): (Builder, ScratchDirectories) = try workplace()
                return try await TemplateDeploy(
                    backend: backend, builder: builder, scratch: scratch, request: request, body: body
                ).run()
            },
        ]
    }

    /// The same location keeps its limits, because the update of a folder stores it again.
    /// A URL counts without its query, which may hold a key.
    private static func authorLimits(of source: TemplateSource, storedBy caller: Caller, _ backend: NodeBackend)
        async throws -> CallerLimits?
    {
        _ = try await backend.readBarrier(.linearizable)
        let old: TemplateSource? = try await backend.state.read {
            try $0.get(TemplateSource.records, source.view.name)?.value
        }
        let author: Caller = try caller.narrowed(to: old?.view.location == source.view.location ? old?.limits : nil)
        return author.isRestricted ? author.limits : nil
    }

    /// - Returns: whether the source is new.
    private static func store(
        _ source: TemplateSource, _ catalog: TemplateCatalog, if condition: Precondition, _ backend: NodeBackend
    ) async throws -> Bool {
        _ = try await backend.readBarrier(.linearizable)
        let old: [String] = try await backend.state.read {
            try $0.keys(TemplateSource.parts, prefix: "\(source.view.name)/")
        }
        try await backend.write(.changeRecords(try source.change(to: catalog, replacing: old, if: condition)))
        return old.isEmpty
    }

    private static func reply(_ request: APIRequest, _ status: HTTPResponse.Status, _ backend: NodeBackend) async throws
        -> JSONReply<TemplateSourceView>
    {
        let view: TemplateSourceView = try await backend.state.read {
            try $0.templateSources(request.name)[0].view(for: request.caller)
        }
        return try .json(view, status, version: view.version)
    }
}
