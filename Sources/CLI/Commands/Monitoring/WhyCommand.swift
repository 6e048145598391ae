// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import BaseText
internal import CommandSupport
package import Console
internal import FeatureAPI
internal import FoundationEssentials
internal import Model

package struct WhyCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "why", abstract: "Explain the state of an app, task, node or job.",
        discussion: """
            Prints each problem once, with its cause, the last log lines and the fix.

            Examples:
              hivemind why app web
              hivemind why node alpha
              hivemind why job import
              hivemind why volume data
            """)

    static let kinds = ["app", "task", "node", "job"]

    @Argument(
        help: "Kind of object (app, task, node or job), or just the name of an app.", completion: .custom(completeWhy))
    package var kind: String
    @Argument(help: "Name of the object; for a task, its ID or an ID prefix.", completion: .custom(completeWhy))
    package var name: String?
    @OptionGroup(title: "Common") package var global: GlobalOptions
    @OptionGroup(title: "Common") package var scope: NamespaceOption

    package init() {}

    private struct Names: Decodable, Sendable {
        struct Item: Decodable, Sendable { var name: String }
        var items: [Item]
    }

    package func run() async throws {
        let kinds = Self.kinds
        guard self.name == nil ? !kinds.contains(self.kind) : (kinds + ["database", "volume"]).contains(self.kind)
        else {
            throw CLIError.usage(
                self.name == nil ? "missing \(self.kind) name" : "unknown kind `\(self.kind)`",
                hint: "specify app, task, node or job and a name, as in `hivemind why app web`")
        }
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
        if self.kind == "volume", let name: String = self.name {
            let view: WhyView = Self.explain(try await client.call(VolumeAPI.get, name).value)
            return try output.show(json: Array(try JSON.encode(view)), names: [name]) { WhyText.rendered(view, $0) }
        }
        let (kind, name) = try await Self.subject(self.name == nil ? "app" : self.kind, self.name ?? self.kind, client)
        let answer: Answer<WhyView>
        do {
            answer = try await client.call(SystemAPI.why, kind, name)
        } catch let error as CLIError where error.exit == .notFound && ["app", "node"].contains(kind) {
            var told = error
            // Without the list the error is as true.
            let list = kind == "app" ? AppAPI.list.description : NodeAPI.list.description
            let known: Answer<Names>? = try? client.decode(try await client.send(client.request(list)))
            let names: [String] = known?.value.items.map(\.name) ?? []
            // A database in a Compose project is named APP-SERVICE.
            if kind == "app", names.contains(where: { name.hasPrefix("\($0)-") }),
                let database = try? await client.call(DatabaseAPI.get, name).value
            {
                let found: Answer<WhyView> = try await client.call(SystemAPI.why, kind, database.app)
                return try output.show(json: found.body, names: [database.app]) { WhyText.rendered(found.value, $0) }
            }
            if !names.contains(name), let nearest = Suggestion.nearest(to: name, among: names) {
                told.hint = "did you mean `\(nearest)`? \(error.hint ?? "")"
            }
            throw told
        }
        let view = answer.value
        try output.show(json: answer.body, names: [view.name]) { WhyText.rendered(view, $0) }
    }

    private static func explain(_ volume: VolumeView) -> WhyView {
        var answer: String =
            "volume `\(volume.name)` is " + (volume.node.isEmpty ? "not on a node yet" : "on node `\(volume.node)`")
        if let node: String = volume.standby?.node, let age: Int64 = volume.standby?.ageSeconds {
            answer += "; its standby copy on `\(node)` is \(DurationText.text(milliseconds: age * 1_000)) old"
        }
        let items: [WhyView.Item] = [
            WhyView.Item(about: "volume \(volume.name)", reason: volume.lost),
            WhyView.Item(about: "standby of volume \(volume.name)", reason: volume.standby?.reason),
        ].filter { $0.reason != nil }
        return WhyView(
            kind: "volume", name: volume.name, answer: answer, items: items, causes: WhyView.Cause.grouped(items))
    }

    /// `APP/SERVICE` is answered with its app, `APP.N` with its task.
    /// - Throws: `notFound` for a service that the app does not have, with the nearest that it has.
    private static func subject(
        _ kind: String, _ name: String, _ client: Client
    ) async throws -> (kind: String, name: String) {
        if kind == "database" { return ("app", try await client.call(DatabaseAPI.get, name).value.app) }
        // What is no target is an app that is not there.
        guard kind == "app" || kind == "task", name.contains(where: { $0 == "/" || $0 == "." }),
            let target = try? TaskTarget(try await KindName.meant([name], client).first ?? name)
        else { return (kind, name) }
        let app: Answer<AppView>
        do {
            app = try await client.call(AppAPI.get, target.app)
        } catch let error as CLIError where error.exit == .notFound {
            return ("app", target.app)
        }
        let services: [String] = app.value.services.map(\.name)
        if let service = target.service, !services.contains(service) {
            let known = "the app's services are " + services.map { "\(target.app)/\($0)" }.joined(separator: ", ")
            let nearest: String? = Suggestion.nearest(to: service, among: services)
            throw CLIError(
                .notFound, "app `\(target.app)` has no service `\(service)`",
                hint: nearest.map { "did you mean `\(target.app)/\($0)`? \(known)" } ?? known)
        }
        guard target.replica != nil, let task = try await target.tasks(client).first else { return ("app", target.app) }
        return ("task", task.id.raw)
    }
}

/// Behind `why`: a kind or an app, and behind a kind its names.
@Sendable
func completeWhy(words: [String], index: Int, prefix: String) async -> [String] {
    guard let kind = words.prefix(index).first(where: { WhyCommand.kinds.contains($0) }) else {
        let apps = await NameCompletion.names(of: "app", words: words)
        return WhyCommand.kinds + apps
    }
    return await NameCompletion.names(of: kind, words: words)
}
