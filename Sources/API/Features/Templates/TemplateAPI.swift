// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// The endpoints for app templates and their sources.
package enum TemplateAPI {
    package static let sources = Endpoint<NoBody, ItemList<TemplateSourceView>>(
        .get, "/v1/template-sources", access: .read(.template), group: .apps, summary: "List the sources of templates")
    package static let source = Endpoint<NoBody, TemplateSourceView>(
        .get, "/v1/template-sources/{name}", access: .read(.template), group: .apps,
        summary: "Get a source of templates")
    package static let putSource = Endpoint<TemplateSourceRequest, TemplateSourceView>(
        .put, "/v1/template-sources/{name}", access: .write(.template), group: .apps,
        summary: "Read the templates of a git repository, a URL or a folder", statuses: [200, 201])
    package static let updateSource = Endpoint<NoBody, TemplateSourceView>(
        .post, "/v1/template-sources/{name}/update", access: .write(.template), group: .apps,
        summary: "Read a source of templates again")
    package static let deleteSource = Endpoint<NoBody, NoBody>(
        .delete, "/v1/template-sources/{name}", access: .write(.template), group: .apps,
        summary: "Delete a source and its templates; their apps keep running", statuses: [204])
    package static let list = Endpoint<NoBody, ItemList<TemplateSummary>>(
        .get, "/v1/templates", access: .read(.template), group: .apps, summary: "List templates",
        query: ["source", "search"])
    package static let get = Endpoint<NoBody, TemplateView>(
        .get, "/v1/templates/{name}", access: .read(.template), group: .apps,
        summary: "Get a template with its variables", query: ["source"])
    /// With `dry_run`, the reply is an `AppPlanView`.
    package static let deploy = Endpoint<TemplateDeployRequest, AppView>(
        .post, "/v1/apps/{name}/template", access: .write(.app), group: .apps, summary: "Deploy a template as an app",
        query: ["dry_run", "plan"], statuses: [200, 202])
    /// The client's view of `deploy` with `dry_run`.
    package static let plan = Endpoint<TemplateDeployRequest, AppPlanView>(
        .post, deploy.description.path, access: .write(.app), group: nil, summary: deploy.description.summary,
        query: ["dry_run"])
}

/// `PUT /v1/template-sources/{name}`.
package struct TemplateSourceRequest: Hashable, Codable, Sendable {
    /// A git URL or an HTTP URL. With `files`, it only names the client's folder.
    package var location: String
    package var branch: String?
    /// The folder or file with the templates, inside the repository.
    package var path: String?
    /// The secret with the credentials of the repository, in the request's namespace.
    package var credentials: String?
    /// The text of the YAML and JSON files of a folder, by name.
    package var files: [String: String]?

    package init(location: String) { self.location = location }
}

package struct TemplateSourceView: Hashable, Codable, Sendable {
    package enum Kind: String, Codable, Sendable, CaseIterable { case git, url, folder }

    package var name: String
    package var kind: Kind
    /// Without the query of a URL, which may hold a token.
    package var location: String
    package var branch: String?
    package var path: String?
    package var credentials: String?
    package var commit: String?
    package var templates: Int = 0
    /// The files and entries that could not be read, each with the cause.
    package var skipped: [String] = []
    package var updatedAt: Timestamp?
    package var version: UInt64 = 0

    package init(name: String, kind: Kind, location: String) {
        (self.name, self.kind, self.location) = (name, kind, location)
    }
}

/// `POST /v1/apps/{name}/template`.
package struct TemplateDeployRequest: Hashable, Codable, Sendable {
    package var template: String
    /// Needed if several sources have a template of this name.
    package var source: String?
    /// Nil keeps the domain of the last deploy, and an empty text removes it.
    package var domain: String?
    /// Variables that are left out keep the values of the last deploy.
    package var variables: [String: Secret]?
    /// Allows it to replace an app that does not come from this template.
    package var replace: Bool?
    /// How long a new container may take to pass its health check. Nil keeps the time of the last deploy.
    package var startPeriodSeconds: Int?

    package init(template: String, source: String? = nil) { (self.template, self.source) = (template, source) }
}
