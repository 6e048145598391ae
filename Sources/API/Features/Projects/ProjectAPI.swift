// SPDX-License-Identifier: Apache-2.0
package import APIModel

/// The endpoint that deploys a Compose project.
package enum ProjectAPI {
    /// Its value is the text of a `.env` file in base64. Unlike a query, a header appears in no request log.
    package static let envFileHeader: String = "Hivemind-Env-File"

    /// With `dry_run`, the reply is an `AppPlanView`; with `inputs` too, it is a `ProjectReview`. An invalid archive
    /// gets 400, and an invalid project or a failed build 422. The header `Hivemind-Warning` names keys that work
    /// differently.
    package static let put = Endpoint<RawBody, AppView>(
        .put, "/v1/apps/{name}/project", access: .write(.app), group: .apps,
        summary: "Deploy a Compose file, or an archive of a project's folder",
        query: ["dry_run", "plan", "file", "profile", "env", "environment", "domain", "inputs"],
        bodyType: "application/x-tar, application/yaml",
        statuses: [200, 202])
    /// The files may contain passwords, so reading them takes the permission that can mount any secret.
    package static let get = Endpoint<NoBody, ProjectView>(
        .get, "/v1/apps/{name}/project", access: .write(.secret), group: .apps,
        summary: "Read the Compose files of an app's last deploy")
    /// The query and the reply are those of `put`.
    package static let edit = Endpoint<ProjectEdit, AppView>(
        .post, "/v1/apps/{name}/project/edit", access: .write(.secret), group: .apps,
        summary: "Deploy the kept Compose files of an app with changes", query: ["dry_run", "plan", "inputs"],
        statuses: [200, 202])
    package static let buildLog = Endpoint<NoBody, BuildLogView>(
        .get, "/v1/apps/{name}/build-log", access: .write(.app), group: .apps,
        summary: "Read the output of an app's latest build, also while it runs", query: ["id", "after"])
}
