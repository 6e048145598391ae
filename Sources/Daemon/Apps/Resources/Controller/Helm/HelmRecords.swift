// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import HTTPAPI
internal import Model
internal import Raft
internal import Replication
internal import ResourceAPI
internal import ResourcePlan
internal import Secrets
internal import Store

/// Asks a voter to decrypt a revision, for a node without the cluster key.
enum HelmCall: NodeCall {
    case openHelmRevision(String)

    struct Answer: Codable, Sendable {
        var text: Secret?
    }
}

/// Stores each release in one record, and the encrypted content of each revision in another.
struct HelmRecords: Sendable {
    /// History, objects and lock.
    static let releases: RecordType<ObjectKey, HelmRelease> = RecordType(
        "helm_release", coding: .snakeCase)
    /// By release and number. The content is the sealed part.
    static let revisions: RecordType<ObjectPart, NoValue> = RecordType(
        "helm_revision", coding: .exact, limits: RecordLimits(perNamespace: namespaceRevisionsMax),
        owner: { .record(releases.id($0.object)) })
    /// The IDs of the objects that a release has left behind. The record outlives the release.
    static let keptObjects: RecordType<ObjectKey, [String]> = RecordType(
        "helm_kept", coding: .exact, limits: RecordLimits(keepNewest: 2000))
    static let keptObjectsMax: Int = 200
    /// Encrypted and in Base64, this still fits into a record.
    static let contentBytesMax: Int = 1400 << 10
    static let releaseBytesMax: Int = 256 << 10
    static let namespaceRevisionsMax: Int = 1000
    static let namespaceBytesMax: Int = 64 << 20

    let backend: NodeBackend

    func all(in namespace: String?) async throws -> [HelmRelease] {
        let now = Clock.now()
        return try await backend.state.read { view in
            try view.list(Self.releases, in: namespace).map {
                try HelmOwnership.release($0, at: now, view)
            }
        }
    }

    func find(_ key: ObjectKey) async throws -> (release: HelmRelease, version: UInt64)? {
        let now = Clock.now()
        return try await backend.state.read { view in
            try view.get(Self.releases, key).map {
                (try HelmOwnership.release($0, at: now, view), $0.version)
            }
        }
    }

    /// Writes the changed release, the content of its new revision and the deletion of old ones in one step.
    func change(
        _ key: ObjectKey, sealed: String? = nil, _ edit: (inout HelmRelease) throws -> Void
    ) async throws -> HelmRelease {
        return try await backend.updateRecords(of: "release `\(key.name)`") { () -> (ChangeRecords?, HelmRelease) in
            let found: (release: HelmRelease, version: UInt64)? = try await find(key)
            let before: HelmRelease = found?.release ?? HelmRelease(key)
            var release: HelmRelease = before
            release.replaced = nil
            try edit(&release)
            let condition: Precondition = .unchanged(found?.version)
            let head: ChangeRecords.Item =
                release.history.isEmpty
                ? Self.releases.delete(key, if: condition)
                : try Self.releases.put(key, release, if: condition)
            guard (head.value?.utf8.count ?? 0) <= Self.releaseBytesMax else {
                throw Problem(.badRequest, "release `\(key.name)` has too many objects", hint: "split the chart")
            }
            var items: [ChangeRecords.Item] = [head]
            for old in before.history where !release.history.contains(where: { $0.revision == old.revision }) {
                items.append(Self.revisions.delete(ObjectPart(key, "\(old.revision)")))
            }
            if let sealed, release.revision != before.revision {
                try await checkSpace(for: release, key)
                items.append(try Self.revisions.put(ObjectPart(key, "\(release.revision)"), NoValue(), sealed: sealed))
            }
            let left: [String] = before.objects.without(release.objects).filter(\.keep).map(\.id)
            if !left.isEmpty {
                let ids: [String] = try await kept(by: key).filter { !left.contains($0) } + left
                let newest: [String] = ids.filter { $0.utf8.count <= 512 }.suffix(Self.keptObjectsMax)
                items.append(try Self.keptObjects.put(key, newest))
            }
            return (ChangeRecords(items), release)
        }.result
    }

    /// An object with the policy `keep` may outlive its release, but the policy gives no right to the objects of others.
    func checkKept(_ ids: [String], by key: ObjectKey) async throws {
        guard !ids.isEmpty else { return }
        try await backend.readBarrier(.linearizable)
        guard let foreign: String = Set(ids).subtracting(try await kept(by: key)).min() else { return }
        throw Problem(
            .conflict,
            "nothing was changed: \(Validation.shown(foreign)) exists and is not part of release `\(key.name)`",
            hint: "use another release name or namespace, or add --take-ownership to replace it")
    }

    /// Rejects a chart early if its caller could not create one of its resources.
    func checkNamespaced(_ objects: [HelmObject], of key: ObjectKey) async throws {
        let known: [HelmObject] = try await find(key)?.release.objects ?? []
        let added: [HelmObject] = objects.without(known).filter { $0.kind == .resource }
        for kind in Set(added.map { String($0.name.prefix { $0 != "/" }) }) {
            let definition: ResourceDefinition = try await backend.state.read { try $0.resourceDefinition(kind) }
            guard definition.scope == .cluster else { continue }
            throw Problem(
                .forbidden, "kind \(definition.kind) has cluster scope, but the caller is limited to a namespace",
                hint: "ask an operator who is not limited to a namespace")
        }
    }

    private func kept(by key: ObjectKey) async throws -> [String] {
        try await backend.state.read { view -> [String] in
            guard let record = try view.get(Self.keptObjects, key) else { return [] }
            let ownership = HelmOwnership(after: record, view)
            return try record.value.filter { id in
                try HelmObject(id: id).map { try ownership.verdict(on: $0) } != .replaced
            }
        }
    }

    /// The content of a revision, with the limits that the caller must apply to it.
    func content(_ key: ObjectKey, revision: Int, for caller: Caller) async throws -> HelmContent {
        let part: ObjectPart = ObjectPart(key, "\(revision)")
        let (author, version) = try await backend.state.read { [grants = backend.grants] view in
            guard let release = try view.get(Self.releases, key)?.value else { throw HelmRelease.unknown(key.name) }
            try release.permit(caller)
            let grant: StoredGrant? = release.history.first { $0.revision == revision }.flatMap(release.grant(of:))
            return (
                try grant.map { try grants.resolve($0, in: view, now: Clock.now()) },
                try view.version(Self.revisions, part)
            )
        }
        var content: HelmContent = try await content(key, name: part.recordName)
        // A reinstall reuses the number, and its content must not get the previous author's permissions.
        try await backend.readBarrier(.linearizable)
        guard try await backend.state.read({ try $0.version(Self.revisions, part) }) == version else {
            throw Problem(.conflict, "another command changed release `\(key.name)` in the meantime", hint: "try again")
        }
        content.limits = author?.caller.limits.restricting(caller)
        content.hooksPaused = author?.end == nil ? nil : true
        return content
    }

    private func content(_ key: ObjectKey, name: String) async throws -> HelmContent {
        let sealed: String = try await sealedContent(name)
        do {
            let text: Secret = try await backend.seal.open(HelmCall.openHelmRevision(name), result: { $0.text }) {
                try open(sealed)
            }
            return try JSON.decode(HelmContent.self, from: Data(text.text.utf8))
        } catch let fault as ClusterSeal.Fault {
            throw Problem(
                .busy, "cannot decrypt release `\(key.name)`: no node with the cluster key responds\(fault.text)",
                hint: "start the voters that are down, then try again")
        }
    }

    func answer(_ call: HelmCall, for member: MemberID) async throws -> HelmCall.Answer {
        try await backend.state.read { try $0.requireMember(member) }
        switch call {
        case .openHelmRevision(let name): return HelmCall.Answer(text: try open(try await sealedContent(name)))
        }
    }

    private func sealedContent(_ name: String) async throws -> String {
        let record = try await backend.state.read { view in
            try ObjectPart(recordName: name).flatMap { try view.get(Self.revisions, $0) }
        }
        guard let sealed: String = record?.sealed else {
            throw Problem(.notFound, "revision `\(name)` not found", hint: "see `hivemind helm history RELEASE`")
        }
        return sealed
    }

    private func open(_ sealed: String) throws -> Secret {
        guard let key: ClusterKey = backend.seal.files.clusterKey() else {
            throw Problem(.conflict, "this node does not have the cluster key")
        }
        return Secret(try key.open(sealed))
    }

    private func checkSpace(for release: HelmRelease, _ key: ObjectKey) async throws {
        let others = try await backend.state.read { try $0.list(Self.releases, in: key.namespace) }.filter {
            $0.key != key
        }
        let revisions: [HelmRelease.Revision] =
            others.flatMap(\.value.history) + release.history
        let bytes: Int = revisions.reduce(0) { $0 + $1.sizeBytes } + others.reduce(0) { $0 + $1.text.utf8.count }
        guard revisions.count > Self.namespaceRevisionsMax || bytes > Self.namespaceBytesMax else { return }
        throw Problem(
            .conflict,
            "the Helm releases of namespace `\(key.namespace)` would exceed \(Self.namespaceRevisionsMax) revisions or "
                + "\(Self.namespaceBytesMax >> 20) MiB",
            hint: "uninstall a release, or upgrade with a lower --history-max")
    }

}
