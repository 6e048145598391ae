// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// The endpoints for apps that the cluster deploys from git.
package enum SourceAPI {
    package static let list = Endpoint<NoBody, ItemList<SourceView>>(
        .get, "/v1/sources", access: .read(.app), group: .apps, summary: "List the git sources of apps")
    package static let get = Endpoint<NoBody, SourceView>(
        .get, "/v1/apps/{name}/source", access: .read(.app), group: .apps, summary: "Show the git source of an app")
    /// A missing field stays, and an empty one is removed. A repository on the node needs an admin. With `git`,
    /// `branch` and `path` default to those of the last successful deploy.
    package static let set = Endpoint<SourceSettings, SourceView>(
        .put, "/v1/apps/{name}/source", access: .write(.app), group: .apps,
        summary: "Deploy an app from a git repository", statuses: [200, 201])
    /// With credentials, send it to a voter.
    package static let plan = Endpoint<SourceSettings, ProjectReview>(
        .post, "/v1/apps/{name}/source/plan", access: .write(.app), group: .apps,
        summary: "Show the inputs and the plan of a git repository without storing anything")
    package static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/apps/{name}/source", access: .write(.app), group: .apps,
        summary: "Stop deploying an app from git, and delete its previews", statuses: [204])
    package static let sync = Endpoint<NoBody, SourceView>(
        .post, "/v1/apps/{name}/source/sync", access: .write(.app), group: .apps,
        summary: "Deploy the newest commit now", statuses: [202])
    /// Needs `X-Hub-Signature-256`, `X-Hub-Signature` (SHA-256), `X-Gitea-Signature`, `X-Forgejo-Signature`,
    /// `webhook-signature` or `X-Gitlab-Token`.
    package static let webhook = Endpoint<RawBody, NoBody>(
        .post, "/v1/apps/{name}/source/webhook", access: .public, group: .apps,
        summary: "Receive a signed webhook from a git server", query: ["namespace"], bodyType: "application/json",
        statuses: [202])
}

/// The settings of a source. In a request, nil keeps a value and an empty value removes it.
package struct SourceSettings: Hashable, Codable, Sendable {
    package var git: String?
    package var branch: String?
    /// A Compose file or its directory, relative to the repository.
    package var path: String?
    /// As for `up --environment`; it must be the namespace. Previews do not use its files.
    package var environment: String?
    /// Routes in addition to those of the Compose file, as `DOMAIN[=SERVICE[:PORT]]`.
    package var domains: [String]?
    package var interval: String?
    package var deployTimeout: String?
    package var buildMemoryBytes: Int64?
    /// The name of a secret with a token, `USER:PASSWORD` or a private SSH key.
    package var credentials: String?
    package var knownHosts: String?
    /// PEM of the certificate authorities to trust for https.
    package var ca: String?
    /// The name of a secret.
    package var webhookSecret: String?
    /// True deploys previews at `APP-BRANCH.DOMAIN`, and sets `previewDomain` to the cluster domain. False ends all previews.
    package var previews: Bool?
    package var previewDomain: String?
    /// Branch names in which `*` matches any text.
    package var previewBranches: [String]?
    package var previewTtl: String?
    /// `NAME` or `NAME=SECRET`: secrets that each preview gets a copy of.
    package var previewSecrets: [String]?
    /// The content of a `.env` file. It sets the variables that it names, and the other stored ones stay. An empty text
    /// removes all. Replies contain no values.
    package var env: Secret?
    package var previewEnv: Secret?
    /// Applied after `env`. A variable without a value is removed.
    package var variables: [KeptProject.Variable]?
    package var previewVariables: [KeptProject.Variable]?

    package var changesVariables: Bool { env != nil || variables?.isEmpty == false }
    package var changesPreviewVariables: Bool { previewEnv != nil || previewVariables?.isEmpty == false }

    package init(git: String? = nil) { self.git = git }
}
