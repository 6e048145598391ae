// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import Model
internal import Replication
internal import Store

/// Where the code of a release came from.
struct ReleaseOrigin: Hashable, Codable, Sendable {
    /// The commit of a release.
    static let records: RecordType<ObjectKey, ReleaseOrigin> = RecordType(
        "release_origin", coding: .exact, level: .level9, limits: RecordLimits(keepNewest: 10_000))

    var commit: String?
    var imagesFrom: String?
    /// The release of `imagesFrom`.
    var imagesRelease: Int?

    /// The key outlasts a rename of the app, and means nothing to a later app of that name.
    private static func key(of release: ReleaseRow, in namespace: String) -> ObjectKey {
        let images: String = StableHash.short(release.services.compactMap(\.imageDigest).joined())
        return ObjectKey(namespace: namespace, name: "\(release.createdAt.milliseconds)-\(images)")
    }

    static func of(_ release: ReleaseRow, in namespace: String, _ view: StateView) throws -> ReleaseOrigin? {
        try view.get(records, key(of: release, in: namespace))?.value
    }

    func save(forRollout id: String, of app: ObjectKey, _ backend: NodeBackend) async throws {
        guard self != ReleaseOrigin() else { return }
        let release: ReleaseRow? = try await backend.state.read { view in
            guard try view.meta().level >= .level9, let number: Int = try view.rollout(id: id)?.release else {
                return nil
            }
            // A deploy that only starts a stopped app has no release of its own.
            return try view.releases(of: app, number: number).first { try Self.of($0, in: app.namespace, view) == nil }
        }
        guard let release else { return }
        let item: ChangeRecords.Item = try Self.records.put(Self.key(of: release, in: app.namespace), self)
        try await backend.writePrerequisite(.records([item]))
    }
}
