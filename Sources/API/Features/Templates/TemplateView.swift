// SPDX-License-Identifier: Apache-2.0

/// A template in a list. All its texts come from the source, and are not to be trusted.
package struct TemplateSummary: Hashable, Codable, Sendable {
    package var name: String
    package var source: String
    package var title: String
    package var description: String
    package var categories: [String]
    package var tags: [String]
    /// An http or https URL.
    package var documentation: String?

    package init(_ template: TemplateView) {
        (name, source, title, description) = (template.name, template.source, template.title, template.description)
        (categories, tags, documentation) = (template.categories, template.tags, template.documentation)
    }

    /// Whether every word of `search` occurs in its texts.
    package func matches(_ search: String) -> Bool {
        let text: String = ([name, title, description] + categories + tags).joined(separator: " ").lowercased()
        return search.lowercased().split(separator: " ").allSatisfy { text.contains($0) }
    }
}

package struct TemplateView: Hashable, Codable, Sendable {
    package enum Format: String, Codable, Sendable, CaseIterable { case coolify, portainer }

    package struct Variable: Hashable, Codable, Sendable {
        package struct Option: Hashable, Codable, Sendable {
            package var text: String
            package var value: String

            package init(text: String, value: String) { (self.text, self.value) = (text, value) }
        }

        package var name: String
        package var label: String?
        package var description: String?
        package var `default`: String?
        /// The only values that it accepts.
        package var options: [Option]?
        package var required: Bool = false
        /// Its value is stored as a secret.
        package var secret: Bool = false
        /// Without a value, the first deploy generates one.
        package var generated: Bool = false

        package init(name: String) { self.name = name }
    }

    /// Where the Compose file of a Portainer stack is. Each deploy downloads it.
    package struct Repository: Hashable, Codable, Sendable {
        package var url: String
        package var path: String

        package init(url: String, path: String) { (self.url, self.path) = (url, path) }
    }

    package var name: String
    package var source: String = ""
    package var format: Format
    package var title: String
    package var description: String = ""
    package var categories: [String] = []
    package var tags: [String] = []
    package var documentation: String?
    /// Advice from the template's author.
    package var note: String?
    /// The author has withdrawn it. Lists leave it out.
    package var withdrawn: Bool?
    /// The container port of its web service.
    package var port: UInt16?
    package var services: [String] = []
    package var images: [String] = []
    /// Its services are told their public address.
    package var needsDomain: Bool = false
    package var variables: [Variable] = []
    /// The Compose file in the dialect of `format`; nil with a `repository`.
    package var compose: String?
    package var repository: Repository?

    package init(name: String, format: Format) { (self.name, self.format, title) = (name, format, name) }
}
