// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import AppManagement
package import Backend
internal import BaseText
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import ModelWeights

/// Served models as those who look after them see them; `OpenAIRoutes` are for those who ask them.
package enum ModelRoutes {
    private static let definitionBytesMax = 1 << 20

    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            .list(ModelAPI.list) { try await served($0, backend) },
            Route(ModelAPI.check) { request in try await check(request, backend) },
            Route(ModelAPI.schema) { _ in .text(ModelSchema.document.jsonText, type: "application/schema+json") },
        ]
    }

    /// Each with the version that runs: an app keeps the number of a release that it has gone back from.
    static func served(_ request: APIRequest, _ backend: NodeBackend) async throws -> ItemList<ServedModelView> {
        let apps = try await Apps(backend).apps(namespace: try request.namespaceFilter())
        var models: [ServedModelView] = []
        for app in apps.items {
            guard var model = ServedModelView(app) else { continue }
            if app.rollout?.state == .rolledBack {
                let key = ObjectKey(namespace: app.namespace, name: app.name)
                do {
                    let releases = try await request.caller.oneAtATime {
                        try await Releases(backend).releases(key, withSpecs: false).items
                    }
                    model.version = version(among: releases) ?? model.version
                } catch let problem as Problem where problem.code == .notFound {
                    // It was deleted since it was listed.
                    continue
                }
            }
            models.append(model)
        }
        return ItemList(items: models, index: apps.index)
    }

    /// The one that a rollback has led to, also after several in a row; nil when it is no longer kept.
    /// - Parameter releases: the newest first.
    package static func version(among releases: [ReleaseView]) -> Int? {
        releases.first(where: { $0.state == .succeeded })?.release
    }

    package static func check(_ request: APIRequest, _ backend: NodeBackend) async throws -> JSONReply<
        ServedModelReport
    > {
        let file = try request.json(ServedModelCheckRequest.self)
        guard file.text.utf8.count <= definitionBytesMax else {
            throw Problem(
                .payloadTooLarge,
                "the model definition has \(file.text.utf8.count) bytes, more than \(definitionBytesMax)",
                hint: "put each model in its own file")
        }
        var report: ServedModelReport = try await FileChecks.check(file, for: request.caller.share)
        if let service = report.service {
            let namespace: String = try request.namespace()
            let isStrict: Bool = try request.flag("strict")
            for var item in try await InstalledModels(backend).checkWeights(of: service, namespace: namespace) {
                // A valid file passes before its weights are installed.
                if !isStrict, item.verdict == .fail { item.verdict = .warn }
                report.items.append(item)
            }
        }
        return try .json(report)
    }
}
