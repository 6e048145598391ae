// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import ArgumentParser
internal import FoundationEssentials
package import Model

/// All that a verb needs for `--dry-run`, if it has no effect but by its `Client`. The verb itself does not look at it.
package struct DryRunOption: ParsableArguments {
    @Flag(help: "Show what would change, without changing anything.") package var dryRun = false

    package init() {}
}

extension DryRun {
    /// Runs a verb, as a dry run if it was given the flag.
    /// - Parameter words: that it was parsed from. Looking through all options of a verb takes milliseconds, and is spared where none
    ///   of them can be the flag.
    package static func around(
        _ command: any ParsableCommand, _ words: [String], _ verb: () async throws -> Void
    ) async throws {
        guard words.contains(where: { $0.hasPrefix("--dry-run") }),
            group(DryRunOption.self, of: command)?.dryRun == true
        else { return try await verb() }
        let terminal = Terminal.current
        let format = try OutputFormat.chosen(group(GlobalOptions.self, of: command)?.output, terminal)
        let run = DryRun()
        do { try await $current.withValue(run) { try await verb() } } catch is Ended {
            // All was tried.
        } catch let error as CLIError {
            run.failLater(error)
        }
        let (changes, failure) = run.outcome
        if let failure, changes.isEmpty { throw failure }
        let output = Output(format: format, terminal: terminal)
        let json = Array(try JSON.encode(DryRunView(changes: changes)))
        try output.show(json: json, names: changes.map { "\($0.kind)/\($0.name)" }) { _ in text(changes) }
        output.note("dry run: nothing was changed")
        if let failure { throw failure }
    }

    package static func text(_ changes: [DryRunView.Item]) -> String {
        guard !changes.isEmpty else { return "would change nothing\n" }
        let verbs = ["created": "create", "updated": "update", "deleted": "delete"]
        return changes.map { item -> String in
            let namespace = item.namespace ?? ObjectKey.defaultNamespace
            let place = namespace == ObjectKey.defaultNamespace ? "" : " in namespace `\(namespace)`"
            let data = item.kind == "volume" && item.change == "deleted" && !isRenaming(changes) ? " with its data" : ""
            let line = "would \(verbs[item.change] ?? item.change) \(item.kind) `\(item.name)`\(place)\(data)"
            return line.printable + "\n"
        }.joined()
    }

    /// A volume that gets another name goes under the one and comes under the other.
    private static func isRenaming(_ changes: [DryRunView.Item]) -> Bool {
        changes.contains { $0.kind == "volume" && $0.change == "created" }
    }

    /// Found wherever it is declared, so that no verb can take the flag and not heed it.
    package static func group<Group>(_ type: Group.Type, of arguments: Any) -> Group? {
        for child in Mirror(reflecting: arguments).children {
            guard let inner = (child.value as? any ParsedGroup)?.parsedArguments else { continue }
            if let found = (inner as? Group) ?? group(type, of: inner) { return found }
        }
        return nil
    }
}

private protocol ParsedGroup {
    var parsedArguments: Any { get }
}

extension OptionGroup: ParsedGroup {
    fileprivate var parsedArguments: Any { wrappedValue }
}
