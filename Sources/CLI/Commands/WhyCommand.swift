// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Model
internal import Spelling

struct WhyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "why", abstract: "Tell why an app, a task, a node or a job is as it is.",
        discussion: """
            Examples:
              hivemind why app web
              hivemind why node alpha
              hivemind why job import
            """)

    static let kinds = ["app", "task", "node", "job"]

    @Argument(help: "app, task, node or job; an app may be named alone.", completion: .custom(completeWhy))
    var kind: String
    @Argument(help: "Name; of a task its id or the beginning of it.", completion: .custom(completeWhy))
    var name: String?
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var scope: NamespaceOption

    private struct Names: Decodable, Sendable {
        struct Item: Decodable, Sendable { var name: String }
        var items: [Item]
    }

    func run() async throws {
        let kinds = Self.kinds
        guard name == nil ? !kinds.contains(kind) : kinds.contains(kind) else {
            throw CLIError.usage(
                name == nil ? "which \(kind)? its name is missing" : "unknown kind `\(kind)`",
                hint: "ask about an app, a task, a node or a job: hivemind why app web")
        }
        let (kind, name) = (name == nil ? "app" : kind, name ?? kind)
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
        let answer: Answer<WhyView>
        do {
            answer = try await client.get("/v1/why/\(kind)/\(Client.escape(name))")
        } catch let error as CLIError where error.exit == .notFound && ["app", "node"].contains(kind) {
            var told = error
            // Without the list the error is as true.
            let known: Answer<Names>? = try? await client.get("/v1/\(kind)s")
            let names: [String] = known?.value.items.map(\.name) ?? []
            if !names.contains(name), let nearest = Suggestion.nearest(to: name, among: names) {
                told.hint = "did you mean `\(nearest)`? \(error.hint ?? "")"
            }
            throw told
        }
        let view = answer.value
        try output.show(json: answer.body, names: [view.name]) { style in
            var table = Table(["ABOUT", "WHY", "WHAT HELPS"])
            table.rows = view.items.map { item in
                [Cell(item.about), Cell(item.reason?.message ?? "nothing is in the way"), Cell(item.reason?.hint)]
            }
            return view.answer + "\n" + (view.items.isEmpty ? "" : "\n" + table.rendered(style))
        }
    }
}
