// SPDX-License-Identifier: Apache-2.0
package import Model
package import Store

/// The progress of the automatic updates of one service. A new leader continues from it.
package struct UpdateRecord: Hashable, Codable, Sendable {
    /// By app and service: the last check for a newer image.
    package static let records: RecordType<ObjectPart, UpdateRecord> = RecordType(
        "auto_update", coding: .snakeCase)

    /// The schedule that `checkedAt` refers to.
    package var schedule: String
    /// No time of the schedule up to this one needs any more work.
    package var checkedAt: Timestamp
    /// The result of `DigestHistory.rolledBack`, which must outlast the kept releases.
    package var rolledBack: [String] = []
    /// The release of the last update.
    package var release: Int?
    /// How well each route of the app answered before that release, as `RouteWatch` ranks it.
    package var routes: [String: Int]?
    /// The error of the last attempt, and the start of this series of errors.
    package var failure: Reason?
    package var failingSince: Timestamp?

    package init(schedule: String, checkedAt: Timestamp) {
        self.schedule = schedule
        self.checkedAt = checkedAt
    }
}

/// The digests that a service has had. Pure.
package struct DigestHistory: Sendable {
    /// A tag rarely returns to an older digest, so the newest ones are enough.
    private static let rolledBackMax: Int = 20

    /// Those of all kept releases.
    package private(set) var deployed: Set<String> = []
    /// Those that the cluster or a user has rolled back and that have not succeeded since, oldest first.
    package private(set) var rolledBack: [String]

    /// - Parameter earlier: `rolledBack` from a time when other releases were kept.
    package init(of service: String, in releases: [ReleaseRow], earlier: [String]) {
        func digests(_ specs: [ServiceSpec]) -> Set<String> {
            Set(specs.filter { $0.name == service }.flatMap(\.containers).compactMap(\.imageDigest))
        }
        rolledBack = earlier
        for release in releases.sorted(by: { $0.number < $1.number }) {
            var replaced = digests(release.services)
            deployed.formUnion(replaced)
            if let target = release.rollbackTo {
                let undone = releases.filter { $0.number > target && $0.number < release.number }
                replaced.formUnion(digests(undone.flatMap(\.inForce)))
            }
            let running = digests(release.inForce)
            rolledBack += replaced.subtracting(running).subtracting(rolledBack).sorted()
            if release.rollout?.state == .succeeded { rolledBack.removeAll(where: running.contains) }
        }
        rolledBack = rolledBack.suffix(Self.rolledBackMax)
    }
}

extension StateView {
    package func digestHistory(of service: String, in app: ObjectKey) throws -> DigestHistory {
        let record = try get(UpdateRecord.records, ObjectPart(app, service))?.value
        return DigestHistory(of: service, in: try releases(of: app), earlier: record?.rolledBack ?? [])
    }
}
