// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// The app's own secrets that `secret set` has replaced. A rollback does not undo that, because the old value of a
/// rotated password no longer works.
public struct ReplacedSecrets: Sendable {
    /// The last version that was set.
    public var versions: [FileKey: UInt64] = [:]

    public init() {}

    /// The secrets of which the services have a replaced version.
    public func outdated(in services: [ServiceSpec]) -> Set<FileKey> {
        Set(versions.keys.filter { file in services.contains { isOutdated($0.version(of: file), of: file) } })
    }

    /// In place of a replaced version, a service keeps the one that it has now, or else gets the newest.
    public func kept(in release: [ServiceSpec], present: [ServiceSpec]) -> [ServiceSpec] {
        release.map { service in
            var service: ServiceSpec = service
            let now: ServiceSpec? = present.first { $0.name == service.name }
            service.setVersions { file, version in isOutdated(version, of: file) ? now?.version(of: file) : version }
            return service
        }
    }

    private func isOutdated(_ version: UInt64?, of file: FileKey) -> Bool { version ?? .max < versions[file] ?? 0 }
}

extension StateView {
    /// Follows from the kept releases, so it includes what was set before the upgrade. None below feature level 9.
    /// - Parameter kind: `config` for the configs that `config set` has replaced.
    public func replacedSecrets(of app: ObjectKey, kind: FileKind = .secret) throws -> ReplacedSecrets {
        var replaced: ReplacedSecrets = ReplacedSecrets()
        guard try StateMachine.level(db) >= .level9 else { return replaced }
        let secrets: [FileKey] = try ownFiles(of: app).filter { $0.kind == kind }
        guard !secrets.isEmpty else { return replaced }
        let releases: [ReleaseRow] = try releases(of: app)
        for file in secrets {
            let asked: [UInt64?] = releases.map { $0.services.newestVersion(of: file) }
            for (index, release) in releases.dropLast().enumerated().reversed() where !release.isDeploy {
                let before: UInt64? = releases[index + 1].inForce.newestVersion(of: file)
                if let before, let version = asked[index], version > before { replaced.versions[file] = version }
            }
            // `secret set` makes no release while no service uses the secret.
            guard kind == .secret, let newest = try newestSecret(ObjectKey(namespace: app.namespace, name: file.name))
            else { continue }
            let isReleased: Bool = try Set(asked).contains { version in
                try version.flatMap { try secret(newest.key, version: $0) }?.sealedData == newest.sealedData
            }
            if !isReleased { replaced.versions[file] = newest.version }
        }
        return replaced
    }
}

extension Applier {
    /// A failed deploy can take a new secret down with it. The secret then gets a release of its own.
    func releaseReplacedSecrets(after rollout: RolloutRow) throws {
        let view: StateView = StateView(db: db)
        let replaced: ReplacedSecrets = try view.replacedSecrets(of: rollout.app)
        guard !replaced.versions.isEmpty,
            let failed = try view.releases(of: rollout.app, number: rollout.release).first,
            !ServiceSpec.isSame(failed.services, failed.inForce)
        else { return }
        let lost: Set<FileKey> = try replaced.outdated(in: failed.inForce)
            .subtracting(replaced.outdated(in: failed.services))
            .filter { try view.storedData(of: $0, in: rollout.app.namespace, version: replaced.versions[$0]) != nil }
        try give(replaced.versions.filter { lost.contains($0.key) }, to: [rollout.app])
    }
}

extension ReleaseRow {
    /// The release of a new secret has no rollout in a stopped app, until the start begins one.
    fileprivate var isDeploy: Bool { rollout?.deployIndex != nil && rollout?.startedAt == createdAt }
}

extension [ServiceSpec] {
    func newestVersion(of file: FileKey) -> UInt64? { compactMap { $0.version(of: file) }.max() }
}
