// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import Console
internal import FeatureAPI
internal import Model

package struct TemplateCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "template", abstract: "Deploy apps from Coolify and Portainer templates.",
        subcommands: [TemplateList.self, TemplateInfo.self, TemplateDeploy.self, TemplateSourceCommand.self])

    package init() {}
}

struct TemplateArgument: ParsableArguments {
    @Argument(help: "Name of the template, or SOURCE/NAME.")
    var template: String

    var name: String { template.firstIndex(of: "/").map { String(template[$0...].dropFirst()) } ?? template }
    var source: String? { template.firstIndex(of: "/").map { String(template[..<$0]) } }
}

struct TemplateList: WatchableVerb {
    static let configuration = CommandConfiguration(
        commandName: "ls", abstract: "List or search the templates.",
        discussion: "Examples:\n  hivemind template ls\n  hivemind template ls wiki", aliases: ["list", "search"])

    @Argument(help: "Words that the name, description or tags must contain.")
    var words: [String] = []
    @Option("List only the templates of this source.", valueName: "name") var source: String?
    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption

    func show() async throws {
        let output: Output = try global.result()
        let search: String? = words.isEmpty ? nil : words.joined(separator: " ")
        let answer: Answer<ItemList<TemplateSummary>> = try await global.client().call(
            TemplateAPI.list, query: read.query + [("source", source), ("search", search)])
        let items: [TemplateSummary] = answer.value.items
        let rows: [[Cell]] = items.map { item in
            let text: String = item.description.count > 70 ? "\(item.description.prefix(69))…" : item.description
            return [Cell(item.name), Cell(item.source), Cell(item.categories.first), Cell(text)]
        }
        try output.show(answer, name: \.name, as: Table(["NAME", "SOURCE", "CATEGORY", "DESCRIPTION"], rows))
        output.next(
            items.first.map { "template info \($0.name)" } ?? "template source create NAME LOCATION", afterReading: true
        )
    }
}

struct TemplateInfo: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "info", abstract: "Show a template's images and variables.",
        discussion: "With -o json, it includes the Compose file.", examples: "template info ghost")

    @OptionGroup var template: TemplateArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption

    func run() async throws {
        let output: Output = try global.result()
        let answer: Answer<TemplateView> = try await global.client().call(
            TemplateAPI.get, template.name, query: read.query + [("source", template.source)])
        let view: TemplateView = answer.value
        try output.show(answer, names: [view.name], as: Self.details(view))
        let domain: String = view.needsDomain ? " --domain DOMAIN" : ""
        output.next("template deploy \(template.template) --name APP\(domain) --dry-run", afterReading: true)
    }

    private static func details(_ view: TemplateView) -> Block {
        var block: Block = Block()
        let fields: [(String, String?)] = [
            ("name", view.name), ("source", view.source), ("description", view.description),
            ("documentation", view.documentation), ("note", view.note),
            ("state", view.withdrawn == true ? "withdrawn by its author" : nil),
            ("services", view.services.joined(separator: ", ")), ("images", view.images.joined(separator: ", ")),
            ("repository", view.repository.map { "\($0.url), file \($0.path)" }),
        ]
        for (label, text) in fields { block.add(label, text?.printable) }
        let rows: [[Cell]] = view.variables.map { variable in
            let value: String? =
                variable.generated ? "(generated)" : variable.required ? "(required)" : variable.default
            let choices: String? = variable.options.map { "one of \($0.map(\.value).joined(separator: ", "))" }
            let text: String = [variable.description ?? variable.label, choices].compactMap(\.self).joined(
                separator: "; ")
            return [variable.name, value, variable.secret ? "yes" : nil, text].map { Cell($0?.printable) }
        }
        block.add("variables", Table(["NAME", "DEFAULT", "SECRET", "DESCRIPTION"], rows))
        return block
    }
}
