// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// The endpoints for Helm releases. They store and lock a release; `ManifestAPI` applies its objects.
package enum HelmAPI {
    package static let list: Endpoint<NoBody, ItemList<HelmRelease>> = Endpoint(
        .get, "/v1/helm-releases", access: .read(.app), group: .apps, summary: "List Helm releases")
    package static let get: Endpoint<NoBody, HelmRelease> = Endpoint(
        .get, "/v1/helm-releases/{name}", access: .read(.app), group: .apps,
        summary: "Show a Helm release with its history")
    /// A POST, so that the audit log records who read these secrets.
    package static let content: Endpoint<NoBody, HelmContent> = Endpoint(
        .post, "/v1/helm-releases/{name}/content", access: .write(.secret), group: .apps,
        summary: "Read the values, manifest and notes of a revision", query: ["revision"], requiredQuery: ["revision"])
    /// The lock lasts 15 s. A request whose `id` does not hold it gets 409.
    package static let begin: Endpoint<HelmBegin, HelmRelease> = Endpoint(
        .post, "/v1/helm-releases/{name}/begin", access: .write(.secret), group: .apps,
        summary: "Lock a Helm release and store its next revision")
    package static let renew: Endpoint<HelmRenew, NoBody> = Endpoint(
        .post, "/v1/helm-releases/{name}/renew", access: .write(.secret), group: .apps,
        summary: "Extend the lock of a Helm release", statuses: [204])
    package static let end: Endpoint<HelmEnd, NoBody> = Endpoint(
        .post, "/v1/helm-releases/{name}/end", access: .write(.secret), group: .apps,
        summary: "Record the result of an operation and unlock the Helm release", statuses: [204])
}

/// The parts of a revision that may contain secrets. They are stored encrypted.
package struct HelmContent: Hashable, Codable, Sendable {
    /// The rendered objects and hooks, as YAML.
    package var manifest: Secret
    /// The values that the user gave, as JSON.
    package var values: Secret
    /// The same, merged with the chart's defaults.
    package var allValues: Secret
    package var notes: Secret
    /// Secrets that keep their value in the cluster instead of the random one in `manifest`, as `NAMESPACE/NAME`.
    package var preserved: [String]?
    /// No part of the manifest was skipped. A rollback must not skip one either, such as a Secret that is gone by then.
    package var isWhole: Bool?
    /// In a reply: the permissions of the revision's author, if the caller has more. Send them as `Hivemind-Limits` to
    /// apply it. In a request: limits for the new revision, because it takes content from such a revision.
    package var limits: CallerLimits?
    /// In a reply: the author's access has ended, so the revision's hooks must not run.
    package var hooksPaused: Bool?

    package init(manifest: Secret, values: Secret, allValues: Secret, notes: Secret) {
        self.manifest = manifest
        self.values = values
        self.allValues = allValues
        self.notes = notes
    }
}

/// Starts an operation. If its `id` holds the lock already, the pending revision has failed and this one follows it.
package struct HelmBegin: Hashable, Codable, Sendable {
    /// Chosen by the client at random.
    package var id: String
    package var action: HelmRelease.Action
    /// The latest revision that the client has seen, or 0.
    package var after: Int
    /// The description of the revision, once it is deployed.
    package var description: String?
    /// Why the pending revision failed.
    package var failure: String?
    package var chart: HelmChart?
    package var content: HelmContent?
    /// The release owns these from now on, so that a later operation can remove them if this one is interrupted.
    package var objects: [HelmObject]?
    /// Those that exist already, as `KIND/NAMESPACE/NAME`. Each must be one that a release of this name has kept.
    package var reclaimed: [String]?
    /// A hook runs in another namespace. Hooks are not among the objects.
    package var spansNamespaces: Bool?
    package var historyMax: Int?
    /// The client applies the `limits` of revisions and objects. The daemon rejects a CLI that does not.
    package var appliesLimits: Bool?

    package init(id: String, action: HelmRelease.Action, after: Int) {
        self.id = id
        self.action = action
        self.after = after
    }
}

package struct HelmRenew: Hashable, Codable, Sendable {
    package var id: String
    /// The daemon applies the operation, and its client has gone.
    package var detached: Bool?
    /// Takes the lock from a detached operation instead of renewing it.
    package var revoke: Bool?

    package init(id: String, detached: Bool? = nil, revoke: Bool? = nil) {
        self.id = id
        self.detached = detached
        self.revoke = revoke
    }
}

package struct HelmEnd: Hashable, Codable, Sendable {
    package var id: String
    /// Nil for success.
    package var failure: String?
    /// The objects that the release still owns. Nil leaves the list as it is.
    package var objects: [HelmObject]?
    /// Deletes the release with its history.
    package var purge: Bool?

    package init(id: String, failure: String? = nil, objects: [HelmObject]? = nil, purge: Bool? = nil) {
        self.id = id
        self.failure = failure
        self.objects = objects
        self.purge = purge
    }
}
