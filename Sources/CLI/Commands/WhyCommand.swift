// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Model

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

    func run() async throws {
        let kinds = Self.kinds
        guard name == nil ? !kinds.contains(kind) : kinds.contains(kind) else {
            throw CLIError.usage(
                name == nil ? "which \(kind)? its name is missing" : "unknown kind `\(kind)`",
                hint: "ask about an app, a task, a node or a job: hivemind why app web")
        }
        let (kind, name) = (name == nil ? "app" : kind, name ?? kind)
        let output = try global.result(namespace: scope.namespace)
        let answer: Answer<WhyView> = try await global.client(namespace: scope.namespace).get(
            "/v1/why/\(kind)/\(Client.escape(name))")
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
