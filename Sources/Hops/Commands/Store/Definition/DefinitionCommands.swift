// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import BaseText
internal import HopsFeatures
internal import HopsFiles
internal import HopsModel
internal import HopsTerminal

public struct PlanCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "plan", abstract: "Show what `hops apply` would change.",
        discussion: """
            Example:
              hops plan -f features.yaml
            """)
    @OptionGroup var options: DefinitionOptions

    public init() {}

    public func run() throws { try options.run(isDryRun: true) }
}

public struct ApplyCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "apply", abstract: "Create and update the groups, functions and views of a file.",
        discussion: """
            It makes all changes or none, and deletes nothing. The keys of the file are named after the options of \
            `fg create` and `fv create`:

              groups:
                - name: users
                  primary_key: id
                  features: {id: bigint, age: int}
                  online: true
                  checks: [age between 0 and 120]
              views:
                - name: adults
                  feature_group: users
            """)
    @OptionGroup var options: DefinitionOptions

    public init() {}

    public func run() throws { try options.run(isDryRun: false) }
}

struct DefinitionOptions: ParsableArguments {
    @Option(name: .shortAndLong, help: .init("YAML file with definitions, or - for standard input.", valueName: "path"))
    var file: String
    @OptionGroup var global: GlobalOptions

    func run(isDryRun: Bool) throws {
        let path = file == "-" ? nil : file
        var definitions = try Definitions(
            yaml: Files.userText(path, bytesMax: 4 << 20), file: path ?? "standard input"
        ) { try Files.userText($0.hasBytePrefix("/") ? $0 : "\(Files.parent(file))/\($0)") }
        definitions.dryRun = isDryRun
        // Functions are code, and only a write key may run code on a server.
        let isRead = isDryRun && definitions.functions?.isEmpty != false
        let reply = try global.client().call(
            isRead ? DefinitionOperations.plan : DefinitionOperations.apply, definitions)
        reply.warnings.forEach(Output.warn)
        let changes = reply.changes.filter { $0.action != .unchanged }
        for change in changes {
            try global.output.remark("\(change.action.rawValue) \(change.kind) \(change.name):\(change.version)")
            for detail in change.details { try global.output.remark("    " + detail) }
        }
        let created = changes.count { $0.action == .create }
        let (updated, same) = (changes.count - created, reply.changes.count - changes.count)
        let summary =
            isDryRun
            ? "Plan: \(created) to create, \(updated) to update, \(same) unchanged"
            : "Applied: \(created) created, \(updated) updated, \(same) unchanged"
        try global.output.done(reply, changes.isEmpty ? "No changes" : summary)
    }
}
