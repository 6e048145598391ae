// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// The endpoints for vertical autoscaling.
package enum SizingAPI {
    package static let recommend = Endpoint<NoBody, RecommendationView>(
        .get, "/v1/apps/{name}/recommendation", access: .read(.app), group: .apps,
        summary: "Recommend CPU and memory for the services of an app", query: ["service", "window"])
    package static let list = Endpoint<NoBody, ItemList<AutosizeView>>(
        .get, "/v1/apps/{name}/autosize", access: .read(.app), group: .apps,
        summary: "Show the vertical autoscaling rules of an app")
    package static let put = Endpoint<AutosizeRule, AutosizeView>(
        .put, "/v1/apps/{name}/autosize", access: .write(.app), group: .apps,
        summary: "Set a vertical autoscaling rule")
    package static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/apps/{name}/autosize", access: .write(.app), group: .apps,
        summary: "Turn off vertical autoscaling", query: ["service"], statuses: [204])
}

/// A service whose size is set automatically.
package struct AutosizeView: Hashable, Codable, Sendable {
    package var app: String
    package var namespace: String
    package var service: String
    package var rule: AutosizeRule
    /// The size in force.
    package var resources: Resources
    package var resizedAt: Timestamp?
    /// Why the service does not get the recommended size.
    package var obstacle: String?
    /// Resources of the rule that are left to horizontal autoscaling.
    package var horizontal: [SizedResource]

    package init(
        app: ObjectKey, service: String, rule: AutosizeRule, resources: Resources, resizedAt: Timestamp?,
        obstacle: String?, horizontal: [SizedResource]
    ) {
        self.app = app.name
        namespace = app.namespace
        self.service = service
        self.rule = rule
        self.resources = resources
        self.resizedAt = resizedAt
        self.obstacle = obstacle
        self.horizontal = horizontal
    }
}
