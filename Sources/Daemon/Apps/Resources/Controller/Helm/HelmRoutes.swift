// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Replication
internal import Secrets

/// The routes for Helm releases.
package enum HelmRoutes {
    /// Lets other nodes ask this one to decrypt a revision.
    package static func register(_ backend: NodeBackend) {
        backend.calls.register(HelmCall.self) { call, member in
            try await HelmRecords(backend: backend).answer(call, for: member)
        }
    }

    package static func routes(_ backend: NodeBackend) -> [Route] {
        let records: HelmRecords = HelmRecords(backend: backend)
        return [
            Route(HelmAPI.list, reads: .local) { request in
                let index: UInt64 = await backend.appliedIndex()
                let all: [HelmRelease] = try await records.all(in: try request.namespaceFilter())
                return try .json(ItemList(items: all.map { request.view(of: $0) }, index: index), index: index)
            },
            Route(HelmAPI.get, reads: .linearizable) { request in
                let key: ObjectKey = try request.key("release")
                guard let found = try await records.find(key) else { throw HelmRelease.unknown(key.name) }
                return try .json(request.view(of: found.release))
            },
            Route(HelmAPI.content) { request in
                request.audit(action: "helm-get")
                let key: ObjectKey = try request.key("release")
                guard let revision: Int = request.query["revision"].flatMap({ Int($0) }) else {
                    throw Problem(.badRequest, "parameter `revision` must be a number")
                }
                try await backend.readBarrier(.linearizable)
                guard let found = try await records.find(key) else { throw HelmRelease.unknown(key.name) }
                try request.permit(found.release)
                return try .json(try await records.content(key, revision: revision))
            },
            Route(HelmAPI.begin) { request in try .json(try await begin(request, records)) },
            Route(HelmAPI.renew, isAudited: false) { request in
                let id: String = try request.json(for: HelmAPI.renew).id
                _ = try await records.change(try request.key("release")) { release in
                    try request.permit(release)
                    try release.renew(id, now: Clock.now())
                }
                return APIReply(.noContent)
            },
            Route(HelmAPI.end) { request in
                let body: HelmEnd = try request.json(for: HelmAPI.end)
                request.audit(action: body.failure == nil ? "helm-complete" : "helm-fail")
                let key: ObjectKey = try request.key("release")
                if request.caller.namespace != nil { try await records.checkNamespaced(body.objects ?? [], of: key) }
                _ = try await records.change(key) { release in
                    try release.end(body, now: Clock.now())
                    try request.permit(release)
                }
                return APIReply(.noContent)
            },
        ]
    }

    private static func begin(_ request: APIRequest, _ records: HelmRecords) async throws -> HelmRelease {
        let key: ObjectKey = try request.key("release")
        let body: HelmBegin = try request.json(for: HelmAPI.begin)
        request.audit(action: "helm-\(body.action.rawValue)")
        try await records.backend.core.require(.level6)
        if request.caller.namespace != nil { try await records.checkNamespaced(body.objects ?? [], of: key) }
        try await records.checkKept(body.reclaimed ?? [], by: key)
        let content: Data = try body.content.map { try JSON.encode($0) } ?? Data()
        guard content.count <= HelmRecords.contentBytesMax else {
            throw Problem(
                .badRequest,
                "the manifest and values of release `\(key.name)` are larger than \(HelmRecords.contentBytesMax >> 10) KiB",
                hint: "split the chart, or move large files into an image")
        }
        let text: Secret = Secret(String(decoding: content, as: UTF8.self))
        let sealed: String? = content.isEmpty ? nil : try await records.backend.seal.seal(text)
        return try await records.change(key, sealed: sealed) { release in
            try request.permit(release)
            try release.begin(
                body, by: request.caller.label, restricted: request.caller.namespace != nil, sizeBytes: content.count,
                now: Clock.now())
            try request.permit(release)
        }
    }
}

extension APIRequest {
    fileprivate func view(of stored: HelmRelease) -> HelmRelease {
        var release: HelmRelease = stored.at(Clock.now())
        release.objects.removeAll { !isVisible($0.namespace) }
        release.replaced?.removeAll { !isVisible($0.namespace) }
        return release
    }

    /// The manifest of a release with objects in other namespaces may contain their secrets.
    fileprivate func permit(_ release: HelmRelease) throws(Problem) {
        guard let own: String = caller.namespace, release.spansNamespaces else { return }
        throw Problem(
            .forbidden,
            "\(caller) is limited to namespace `\(own)`, and release `\(release.name)` has objects in other namespaces",
            hint: "ask an operator who is not limited to a namespace")
    }
}
