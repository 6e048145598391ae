// SPDX-License-Identifier: Apache-2.0
package import Model

package struct DatabaseUpgradeRequest: Hashable, Codable, Sendable {
    /// The new image. Exactly one of `image`, `undo` and `deleteOld` is required.
    package var image: String?
    /// Runs only the checks.
    package var check: Bool?
    /// Cancels a running upgrade, or returns to the data from before the last one.
    package var undo: Bool?
    /// Deletes the data from before all upgrades.
    package var deleteOld: Bool?

    package init(image: String? = nil, check: Bool? = nil, undo: Bool? = nil, deleteOld: Bool? = nil) {
        (self.image, self.check, self.undo, self.deleteOld) = (image, check, undo, deleteOld)
    }
}

/// The progress of an upgrade, of its checks alone, or of its undo.
package struct DatabaseUpgrade: Hashable, Codable, Sendable {
    package enum Kind: String, Codable, Sendable, CaseIterable { case check, upgrade, undo }

    package enum Phase: String, Codable, Sendable, CaseIterable {
        /// The new image loads the schema on trial. The database still accepts writes.
        case checking
        /// The primary has stopped, and the new image loads a dump of its data.
        case copying
        /// The operator deploys the image. The replicas still have the previous data.
        case switching
        /// The replicas restart with the image and its data.
        case starting
        case finished, failed
    }

    package var id: Int
    package var kind: Kind
    package var phase: Phase
    package var image: String
    /// The major version in `image`; nil until it is known.
    package var version: Int?
    package var error: String?
    /// Things that the upgrade does not carry over.
    package var notes: [String] = []

    package init(id: Int, kind: Kind, phase: Phase, image: String) {
        (self.id, self.kind, self.phase, self.image) = (id, kind, phase, image)
    }

    package var isRunning: Bool { phase != .finished && phase != .failed }
}

/// The data from before an upgrade, which an undo returns to.
package struct DatabaseOldData: Hashable, Codable, Sendable {
    package var image: String
    package var version: Int?
    /// It has every write up to this time, and no later one.
    package var until: Timestamp

    package init(image: String, version: Int?, until: Timestamp) {
        (self.image, self.version, self.until) = (image, version, until)
    }
}

extension DatabaseService {
    /// The job that runs the new image beside the primary, on the primary's volume.
    package static func upgradeJob(_ service: ServiceSpec, replica: Int, _ upgrade: DatabaseUpgrade) -> JobSpec {
        var spec: ServiceSpec = service.replica(replica)
        spec.forgetImageDigests()
        spec.networks = service.joinedNetworks
        (spec.image, spec.replicas, spec.labels, spec.ports) = (upgrade.image, 1, [:], [])
        spec.entrypoint = program + ["upgrade", "\(upgrade.id)", upgrade.kind.rawValue]
        // Without a command, the image's own would follow the entrypoint.
        spec.command = service.command ?? ["postgres"]
        (spec.identity, spec.placement, spec.aliases, spec.discovery) = (nil, nil, nil, nil)
        (spec.health, spec.stopTimeoutMilliseconds, spec.reloadSignal) = (HealthCheck(.disabled), 2_000, nil)
        // The primary's node may have no room for a second reservation.
        spec.resources = Resources(cpuMillis: service.resources.cpuMillis, memoryBytes: service.resources.memoryBytes)
        return JobSpec(service: spec, priority: 100)
    }

    /// The major version in the tag of an official image. Tags of other images may mean anything.
    package static func officialVersion(of image: String) -> Int? {
        let names: [String] = ["postgres:", "library/postgres:", "docker.io/postgres:", "docker.io/library/postgres:"]
        return names.first(where: image.hasPrefix).flatMap { Int(image.dropFirst($0.count).prefix(while: \.isNumber)) }
    }
}
