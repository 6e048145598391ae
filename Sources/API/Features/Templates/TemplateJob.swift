// SPDX-License-Identifier: Apache-2.0
package import Model

/// Work on untrusted templates, which a child process of the runner does.
package enum TemplateJob: Codable, Sendable {
    /// Reads files, by name, into a `TemplateCatalog`.
    case read(files: [String: String])
    /// The same for a file or folder of a git checkout.
    case readCheckout(folder: String, path: String?)
    /// Creates a `TemplateProject`.
    case convert(TemplateInstance)
}

/// The templates of one source.
package struct TemplateCatalog: Codable, Sendable {
    /// The limits of a source. It is replaced in one entry of the Raft log, which holds 4 MiB.
    package static let templatesMax: Int = 2_000
    package static let bytesMax: Int = 3 << 20
    package static let templateBytesMax: Int = 512 << 10

    package var templates: [TemplateView] = []
    package var skipped: [String] = []

    package init() {}
}

/// A template with the choices of its user.
package struct TemplateInstance: Codable, Sendable {
    /// The label that names the template of a service.
    package static let label: String = "hivemind.template"

    package var template: TemplateView
    package var app: String
    package var domain: String?
    package var variables: [String: Secret] = [:]
    package var startPeriodSeconds: Int?
    /// The app's services, if they come from this template. Their secrets and labels hold the earlier choices.
    package var deployed: [ServiceSpec] = []
    /// The checkout of `template.repository`.
    package var folder: String?

    package init(_ template: TemplateView, app: String) { (self.template, self.app) = (template, app) }
}

/// An ordinary Compose project that was made from a template.
package struct TemplateProject: Codable, Sendable {
    /// Contains no secret value.
    package var compose: String
    /// The environment variables from which the file's `secrets` take their values.
    package var secrets: [String: Secret]
    package var notes: [String]

    package init(compose: String, secrets: [String: Secret], notes: [String]) {
        (self.compose, self.secrets, self.notes) = (compose, secrets, notes)
    }
}
