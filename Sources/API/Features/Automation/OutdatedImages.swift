// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// The endpoint that compares the images of services with their registries.
package enum UpdateAPI {
    package static let outdated = Endpoint<NoBody, OutdatedImages>(
        .get, "/v1/images/outdated", access: .read(.app), group: .images,
        summary: "List the services whose image tag points to a newer digest", query: ["app", "max_age"])
}

/// `GET /v1/images/outdated`. With `max_age`, answers of registries that are at most so many seconds old are used again.
package struct OutdatedImages: Hashable, Codable, Sendable {
    package var items: [OutdatedImage] = []
    /// The services whose registry gave no answer; nil if there are none.
    package var unchecked: [UncheckedImage]?
    package var index: UInt64

    package init(index: UInt64) { self.index = index }
}

package struct OutdatedImage: Hashable, Codable, Sendable {
    /// Why the service gets no automatic update to `latestDigest`, even with a schedule.
    package enum Hold: String, Hashable, Codable, Sendable, CaseIterable {
        case database
        case rolledBack = "rolled_back"
        /// The app or one of its services is stopped or paused.
        case stopped
        /// The user who deployed the schedule has lost the permissions for it.
        case grantEnded = "grant_ended"
    }

    package var namespace: String
    package var app: String
    package var service: String
    /// Nil for the service's main container.
    package var container: String?
    package var image: String
    package var digest: String
    package var latestDigest: String
    /// The service's schedule for updates.
    package var autoUpdate: String?
    /// Nil without a schedule, and with a hold.
    package var nextUpdateAt: Timestamp?
    package var hold: Hold?
    /// Why the last automatic update could not be deployed.
    package var failure: Reason?

    package init(app: ObjectKey, service: String, image: String, digest: String, latestDigest: String) {
        self.namespace = app.namespace
        self.app = app.name
        self.service = service
        self.image = image
        self.digest = digest
        self.latestDigest = latestDigest
    }
}

package struct UncheckedImage: Hashable, Codable, Sendable {
    package var namespace: String
    package var app: String
    package var service: String
    package var image: String
    package var reason: Reason

    package init(app: ObjectKey, service: String, image: String, reason: Reason) {
        self.namespace = app.namespace
        self.app = app.name
        self.service = service
        self.image = image
        self.reason = reason
    }
}
