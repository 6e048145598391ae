// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Programs
internal import Replication
internal import Secrets
internal import Store

/// The routes for Helm releases.
package enum HelmRoutes {
    /// Registers the stored work, and lets other nodes ask this one to decrypt a revision.
    package static func register(_ backend: NodeBackend) {
        backend.grants.register(HelmGrants(grants: backend.grants))
        backend.calls.register(HelmCall.self) { call, member in
            try await HelmRecords(backend: backend).answer(call, for: member)
        }
    }

    package static func routes(_ backend: NodeBackend) -> [Route] {
        let records: HelmRecords = HelmRecords(backend: backend)
        // A read holds several copies of up to 1.4 MiB. The request's deadline ends the wait.
        let reads = FairSlots(of: "reads of Helm revisions", slots: 64, perShare: 2)
        var content: Route = Route(HelmAPI.content) { request in
            request.audit(action: "helm-get")
            let key: ObjectKey = try request.key("release")
            guard let revision: Int = request.query["revision"].flatMap({ Int($0) }) else {
                throw Problem(.badRequest, "parameter `revision` must be a number")
            }
            let slot: FairSlots.Slot = try await reads.take(for: request.caller.share, within: nil)
            defer { slot.release() }
            try await backend.readBarrier(.linearizable)
            return try .json(try await records.content(key, revision: revision, for: request.caller))
        }
        content.onlyReads = true
        return [
            Route(HelmAPI.list, reads: .local) { request in
                let index: UInt64 = backend.appliedIndex
                let all: [HelmRelease] = try await records.all(in: try request.namespaceFilter())
                return try .json(ItemList(items: all.map { request.view(of: $0) }, index: index), index: index)
            },
            Route(HelmAPI.get, reads: .linearizable) { request in
                let key: ObjectKey = try request.key("release")
                guard let found = try await records.find(key) else { throw HelmRelease.unknown(key.name) }
                return try .json(request.view(of: found.release))
            },
            content,
            Route(HelmAPI.begin) { request in try .json(try await begin(request, records)) },
            Route(HelmAPI.renew, isAudited: false) { request in
                let body = try request.json(for: HelmAPI.renew)
                _ = try await records.change(try request.key("release")) { release in
                    try release.permit(request.caller)
                    if body.revoke == true { return try release.revoke(body.id) }
                    try release.renew(body.id, detached: body.detached, now: Clock.now())
                }
                return APIReply(.noContent)
            },
            Route(HelmAPI.end) { request in
                let body: HelmEnd = try request.json(for: HelmAPI.end)
                request.audit(action: body.failure == nil ? "helm-complete" : "helm-fail")
                let key: ObjectKey = try request.key("release")
                if request.caller.namespace != nil { try await records.checkNamespaced(body.objects ?? [], of: key) }
                _ = try await records.change(key) { release in
                    let before: [HelmObject] = release.objects
                    try release.permit(request.caller)
                    try release.end(body, now: Clock.now())
                    release.attributeObjects(before: before, declared: [], author: request.caller.limits)
                    try release.permit(request.caller)
                }
                return APIReply(.noContent)
            },
        ]
    }

    private static func begin(_ request: APIRequest, _ records: HelmRecords) async throws -> HelmRelease {
        let key: ObjectKey = try request.key("release")
        let body: HelmBegin = try request.json(for: HelmAPI.begin)
        request.audit(action: "helm-\(body.action.rawValue)")
        // Such a CLI would lend its caller's permissions to a release that a limited caller stored.
        guard body.appliesLimits == true || request.headers[.userAgent]?.hasPrefix("hivemind") != true else {
            throw Problem(
                .forbidden, "this CLI does not apply the limits of a release",
                hint: "upgrade the CLI to the version of the cluster")
        }
        if request.caller.namespace != nil { try await records.checkNamespaced(body.objects ?? [], of: key) }
        try await records.checkKept(body.reclaimed ?? [], by: key)
        let author: Caller = try request.caller.narrowed(to: body.content?.limits)
        let grant: StoredGrant = try await records.backend.state.read { [grants = records.backend.grants] in
            try grants.grant(of: author, in: $0)
        }
        var stored: HelmContent? = body.content
        stored?.limits = nil
        stored?.hooksPaused = nil
        let content: Data = try stored.map { try JSON.encode($0) } ?? Data()
        guard content.count <= HelmRecords.contentBytesMax else {
            throw Problem(
                .badRequest,
                "the manifest and values of release `\(key.name)` are larger than \(HelmRecords.contentBytesMax >> 10) KiB",
                hint: "split the chart, or move large files into an image")
        }
        let text: Secret = Secret(String(utf8: content))
        let sealed: String? = content.isEmpty ? nil : try await records.backend.seal.seal(text)
        return try await records.change(key, sealed: sealed) { release in
            try release.permit(request.caller)
            let before: [HelmObject] = release.objects
            try release.begin(
                body, by: author.label, restricted: author.namespace != nil, sizeBytes: content.count, now: Clock.now())
            if body.action != .uninstall {
                release.history[release.history.count - 1].grant = grant
                if body.content?.manifest.text.contains("helm.sh/hook") == true {
                    release.history[release.history.count - 1].hasHooks = true
                }
                release.attributeObjects(before: before, declared: body.objects ?? [], author: author.limits)
            }
            try release.permit(request.caller)
        }.shown(to: request.caller)
    }
}

extension APIRequest {
    fileprivate func view(of stored: HelmRelease) -> HelmRelease {
        var release: HelmRelease = stored.at(Clock.now()).shown(to: caller)
        release.objects.removeAll { !isVisible($0.namespace) }
        release.replaced?.removeAll { !isVisible($0.namespace) }
        return release
    }
}
