// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct AuthGrantCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "grant", abstract: "Manage the permissions of schedules and other stored work.",
        subcommands: [AuthGrantList.self, AuthGrantTake.self])
}

struct AuthGrantList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List stored work and whose permissions it has.", example: "auth grant ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let output = try global.result(scope)
        let list = try await global.client(scope).call(GrantAPI.list, query: read.query)
        let items = list.value.items
        let table = Table(
            ["NAMESPACE", "WORK", "PART", "STORED BY", "STATE", .wide("REASON")], of: items
        ) { item in
            [
                Cell(item.namespace), Cell("\(item.kind)/\(item.name)"), Cell(item.part?.printable),
                Cell(item.storedBy?.printable), Cell(item.state.rawValue, item.state == .paused ? .bad : .plain),
                Cell(item.reason?.message.printable),
            ]
        }
        try output.show(list, names: items.map { "\($0.kind)/\($0.name)" }, as: table)
    }
}

struct AuthGrantTake: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "take", abstract: "Let stored work run with your permissions.",
        discussion: """
            Review the work first: its commands and targets stay as another user
            stored them. Paused work resumes.
            """,
        examples: "auth grant take schedule/nightly")

    @Argument(help: ArgumentHelp("The work, as shown by `auth grant ls`.", valueName: "kind/name"))
    var work: [String]
    @Option(help: "Take only the work of this service or backup target.")
    var part: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let (client, output) = try global.connect(scope)
        try await EachOf.run(work) { text in
            let words = text.split(separator: "/", maxSplits: 1).map(String.init)
            guard words.count == 2 else {
                throw CLIError.usage(
                    "invalid work \(Validation.shown(text)): expected KIND/NAME",
                    hint: "run `hivemind auth grant ls` to list the stored work")
            }
            let request = GrantTakeRequest(kind: words[0], name: words[1], part: part)
            let reply = try await client.call(GrantAPI.take, body: request)
            try output.report(reply, name: text, "you have taken over \(words[0]) `\(words[1])`")
        }
        output.next("auth grant ls")
    }
}
