// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import BaseText
package import Model

/// The endpoints for custom resources. A resource has the JSON form of a Kubernetes object: see `Resource`.
///
/// `{kind}` is any name of the definition, such as `Widget`, `widgets` or `widgets.example.com`.
package enum ResourceAPI {
    private static let json: String = "application/json"
    /// The reply header that says what a write did: `created`, `updated`, `unchanged` or `deleted`.
    package static let changeHeader: String = "hivemind-change"

    package static let list = Endpoint<NoBody, RawBody>(
        .get, "/v1/resources/{kind}", access: .read(.resource), group: .data,
        summary: "List or watch the resources of a kind", query: ["selector", "name", "watch", "after"], replyType: json
    )
    package static let get = Endpoint<NoBody, RawBody>(
        .get, "/v1/resources/{kind}/{name}", access: .read(.resource), group: .data, summary: "Get a resource",
        replyType: json)
    /// Keeps finalizers and owners unless it lists them. `apply=true` merges. The header `Hivemind-Change` is
    /// `created`, `updated`, `unchanged` or `deleted`.
    package static let put = Endpoint<RawBody, RawBody>(
        .put, "/v1/resources/{kind}/{name}", access: .write(.resource), group: .data,
        summary: "Create, replace or apply a resource", query: ["apply"], bodyType: json, replyType: json,
        statuses: [200, 201])
    package static let patch = Endpoint<RawBody, RawBody>(
        .patch, "/v1/resources/{kind}/{name}", access: .write(.resource), group: .data,
        summary: "Change a resource with a JSON merge patch", bodyType: json, replyType: json)
    /// Returns 202 while finalizers remain. `cascade` is `background`, `foreground` or `orphan`.
    package static let delete = Endpoint<NoBody, RawBody>(
        .delete, "/v1/resources/{kind}/{name}", access: .write(.resource), group: .data,
        summary: "Delete a resource and its dependents", query: ["cascade"], replyType: json, statuses: [200, 202])
    package static let putStatus = Endpoint<RawBody, RawBody>(
        .put, "/v1/resources/{kind}/{name}/status", access: .write(.resource), group: .data,
        summary: "Replace the status of a resource", bodyType: json, replyType: json)
    package static let patchStatus = Endpoint<RawBody, RawBody>(
        .patch, "/v1/resources/{kind}/{name}/status", access: .write(.resource), group: .data,
        summary: "Change the status of a resource with a JSON merge patch", bodyType: json, replyType: json)
    package static let apps = Endpoint<NoBody, ItemList<OwnedApp>>(
        .get, "/v1/resources/{kind}/{name}/apps", access: .read(.resource), group: .data,
        summary: "List the apps that a resource owns")
    package static let own = Endpoint<NoBody, OwnedApp>(
        .put, "/v1/resources/{kind}/{name}/apps/{app}", access: .write(.resource), group: .data,
        summary: "Make a resource the owner of an app")
    package static let disown = Endpoint<NoBody, NoBody>(
        .delete, "/v1/resources/{kind}/{name}/apps/{app}", access: .write(.resource), group: .data,
        summary: "End the ownership of an app, and keep the app", statuses: [204])

    package static let definitions = Endpoint<NoBody, ItemList<ResourceDefinition>>(
        .get, "/v1/resource-definitions", access: .read(.definition), group: .data,
        summary: "List the kinds of resources")
    package static let definition = Endpoint<NoBody, ResourceDefinition>(
        .get, "/v1/resource-definitions/{name}", access: .read(.definition), group: .data,
        summary: "Get the definition of a kind")
    package static let schema = Endpoint<NoBody, RawBody>(
        .get, "/v1/resource-definitions/{name}/schema", access: .read(.definition), group: .data,
        summary: "Get the schema of a kind", query: ["version"], replyType: json)
    /// The body is a CRD, or `{kind, schema, group?, plural?, short_names?, scope?, version?}`.
    package static let define = Endpoint<RawBody, ResourceDefinition>(
        .put, "/v1/resource-definitions/{name}", access: .write(.definition), group: .data,
        summary: "Define a kind with a JSON Schema or a Kubernetes CRD", bodyType: json, statuses: [200, 201])
    package static let undefine = Endpoint<NoBody, NoBody>(
        .delete, "/v1/resource-definitions/{name}", access: .write(.definition), group: .data,
        summary: "Delete the definition of a kind", query: ["cascade"], statuses: [202, 204])
}

/// What happens to the dependents of a deleted resource.
package enum Cascade: String, CaseIterable, Sendable {
    /// They are deleted after it.
    case background
    /// They are deleted before it.
    case foreground
    /// They stay, without this owner.
    case orphan

    /// The finalizer that keeps the owner until its dependents are dealt with. Only the cluster sets and removes it.
    package var finalizer: String? {
        switch self {
        case .background: nil
        case .foreground: "foregroundDeletion"
        case .orphan: "orphan"
        }
    }
}

/// An app that is deleted with a resource.
package struct OwnedApp: Hashable, Codable, Sendable {
    package var namespace: String
    package var name: String
    /// Tells the app from a later one of the same name, which is not owned.
    package var createdAt: Timestamp
    /// Such as `websites.example.com/blog`.
    package var owner: String
    package var ownerUid: String
    /// The grant of the caller that set the owner. It is stored, and never sent.
    package var grant: StoredGrant?

    package init(_ key: ObjectKey, createdAt: Timestamp, owner: String, ownerUid: String) {
        (namespace, name) = (key.namespace, key.name)
        self.createdAt = createdAt
        self.owner = owner
        self.ownerUid = ownerUid
    }

    package var key: ObjectKey { ObjectKey(namespace: namespace, name: name) }
    package var withoutGrant: OwnedApp { OwnedApp(key, createdAt: createdAt, owner: owner, ownerUid: ownerUid) }
}

/// One line of a watch.
package struct WatchEvent: Hashable, Sendable {
    package enum Kind: String, Sendable {
        case added = "ADDED"
        case modified = "MODIFIED"
        case deleted = "DELETED"
        /// Nothing has changed up to `index`.
        case bookmark = "BOOKMARK"
        /// The last line of a watch; `object` is a problem.
        case error = "ERROR"
    }

    package var type: Kind
    /// The value of `after` that resumes the watch behind this event. The first listing has none until its bookmark.
    package var index: UInt64?
    package var object: JSONValue?

    package init(_ type: Kind, index: UInt64?, object: JSONValue? = nil) {
        self.type = type
        self.index = index
        self.object = object
    }

    package init?(_ json: JSONValue) {
        guard let type = Kind(rawValue: json["type"]?.text ?? "") else { return nil }
        self.init(type, index: json["index"]?.integer.flatMap { UInt64(exactly: $0) }, object: json["object"])
    }

    package var json: JSONValue {
        var members: [String: JSONValue] = ["type": .text(type.rawValue)]
        members["index"] = index.map { .unsigned($0) }
        members["object"] = object
        return .object(members)
    }
}
