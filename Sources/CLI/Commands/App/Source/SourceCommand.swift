// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model

package struct SourceCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "source", abstract: "Deploy apps from git repositories.",
        subcommands: [SourceSet.self, SourceList.self, SourceInfo.self, SourceSync.self, SourceDelete.self])

    package init() {}
}

struct SourceList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List the apps that are deployed from git.",
        example: "app source ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let output: Output = try global.result(scope)
        let answer: Answer<ItemList<SourceView>> = try await global.client(scope).call(
            SourceAPI.list, query: read.query)
        let items: [SourceView] = answer.value.items
        try output.show(answer, name: \.app, as: SourceText.table(items))
        output.next(
            items.first.map { "app source info \($0.app)" } ?? "app source set NAME --git URL", afterReading: true)
    }
}

struct SourceInfo: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "info", abstract: "Show an app's deployed commit, drift, errors and previews.",
        example: "app source info shop")

    @OptionGroup var app: AppNameArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name: String = try app.required()
        let output: Output = try global.result(scope)
        let answer: Answer<SourceView> = try await global.client(scope).call(SourceAPI.get, name, query: read.query)
        try output.show(json: answer.body, names: [name]) { SourceText.details(answer.value, $0) }
        output.next("app history \(name)", "app source sync \(name)", afterReading: true)
    }
}

struct SourceSync: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "sync", abstract: "Deploy the newest commit now.",
        discussion: """
            This also undoes drift, retries a failed commit and brings back an app that
            was stopped or deleted.
            """,
        examples: "app source sync shop")

    @OptionGroup var app: AppNameArgument
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let watch = try SourceWatch(app, global, scope, wait)
        try await watch.finish(try await watch.client.call(SourceAPI.sync, watch.name))
    }
}

struct SourceDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Stop deploying an app from git.",
        discussion: """
            The app keeps running. Its previews are deleted with their data.

            Example:
              hivemind app source rm shop
            """)

    @OptionGroup var app: AppNameArgument
    @Flag(name: .yes, help: "Do not ask for confirmation before deleting previews.")
    var yes: Bool = false
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let watch = try SourceWatch(app, global, scope, wait)
        let previews: Int = try await watch.client.call(SourceAPI.get, watch.name).value.previews.count {
            $0.state != .expired
        }
        if previews > 0 {
            try watch.output.terminal.confirm(
                "delete \(plural(previews, "preview")) of `\(watch.name)` with all data", yes: yes)
        }
        let reply: APIReply = try await watch.client.send(SourceAPI.delete, watch.name)
        do {
            if !wait.isNotWaiting, !dry.dryRun { _ = try await watch.poll { $0.state != .deleting } }
        } catch  where error.hasExit(.notFound) {
            // The source disappears with its last preview.
        }
        try watch.output.show(json: reply.body, names: [watch.name]) { _ in
            "app `\(watch.name)` is no longer deployed from git\n"
        }
        watch.output.next("app source ls")
    }
}
