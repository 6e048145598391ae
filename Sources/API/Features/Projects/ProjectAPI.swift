// SPDX-License-Identifier: Apache-2.0
package import APIModel

/// The endpoint that deploys a Compose project.
package enum ProjectAPI {
    /// Its value is the text of a `.env` file in base64. Unlike a query, a header appears in no request log.
    package static let envFileHeader: String = "Hivemind-Env-File"

    /// With `dry_run`, the reply is an `AppPlanView`.
    package static let put = Endpoint<RawBody, AppView>(
        .put, "/v1/apps/{name}/project", access: .write(.app), group: .apps,
        summary: "Deploy a Compose file, or an archive of a project's folder",
        query: ["dry_run", "plan", "file", "profile", "env"], bodyType: "application/x-tar, application/yaml",
        statuses: [200, 202])
}
