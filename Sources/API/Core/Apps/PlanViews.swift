// SPDX-License-Identifier: Apache-2.0
public import Model

// What a deploy would do, told before it does. Names are pinned in api-routes.md.

/// `POST /v1/apps/{name}/plan`
public struct AppPlanView: Hashable, Codable, Sendable {
    /// For `PUT /v1/apps/{name}?plan=ID`. It covers the request and the state.
    public var id: String
    public var name: String
    public var namespace: String
    /// That of the existing app.
    public var version: UInt64?
    /// Sorted by name, including those to be removed.
    public var services: [ServicePlanView]
    /// What the deploy would warn of.
    public var warnings: [Reason]?
    /// True if the cluster takes `files` in a deploy.
    public var acceptsFiles: Bool?
    /// Secrets and configs of which running services would get another version: `config/NAME`, `secret/NAME`.
    public var changedFiles: [String]?
    /// Everything that the deploy removes or ends, the gravest first.
    public var losses: [DeployLoss]?
    /// All changes to services, images and files. Values of environment variables are hidden.
    public var changes: [SpecChange]?
    /// For a project: the verdict on each key of its Compose files.
    public var findings: [ComposeCheckView.Finding]?
    /// For a project: the images that the deploy builds first.
    public var builds: [String]?
    /// For a project: what its services may do outside their containers, such as mounting a path of the node.
    public var privileges: [String]?

    public init(
        id: String, name: String, namespace: String, version: UInt64?, services: [ServicePlanView],
        warnings: [Reason]?
    ) {
        self.id = id
        self.name = name
        self.namespace = namespace
        self.version = version
        self.services = services
        self.warnings = warnings
        losses = []
    }
}
