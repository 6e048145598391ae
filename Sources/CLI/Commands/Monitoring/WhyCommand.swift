// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import BaseText
internal import CommandSupport
package import Console
internal import Deploys
internal import FeatureAPI
internal import FoundationEssentials
internal import Model

package struct WhyCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "why", abstract: "Explain why an app or another object does not work.",
        discussion: """
            Inspects the running containers, and prints each problem once, with its cause,
            its evidence and its fix. If it finds none, it says what it checked.
            """,
        examples: "why web", "why shop.example.com", "why node alpha", "why volume data")

    /// Alone, these words are kinds without a name. Any other word may be the name of an app.
    static let kinds = ["app", "task", "node", "job"]
    private static let otherKinds: [String] = [
        "service", "schedule", "volume", "database", "route", "secret", "config", "source", "network", "policy",
        "model",
        "resource",
    ]
    private static let aliases: [String: String] = [
        "cron": "schedule", "domain": "route", "network-policy": "policy", "deployment": "app", "pod": "task",
    ]

    @Argument(
        help: ArgumentHelp(
            "Name of any object, or a domain; or one of these kinds: \((kinds + otherKinds).joined(separator: ", "))."),
        completion: .custom(completeWhy))
    package var kind: String
    @Argument(help: "Name of the object; for a task, its ID or an ID prefix.", completion: .custom(completeWhy))
    package var name: String?
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    private struct Names: Decodable, Sendable {
        struct Item: Decodable, Sendable { var name: String }
        var items: [Item]
    }

    package func run() async throws {
        let given: String = name == nil ? "app" : Self.aliases[kind] ?? kind
        guard name == nil ? !Self.kinds.contains(kind) : (Self.kinds + Self.otherKinds).contains(given) else {
            throw CLIError.usage(
                name == nil ? "missing \(kind) name" : "unknown kind `\(kind)`",
                hint: "specify a name, as in `hivemind why web`, or a kind and a name; the kinds are "
                    + (Self.kinds + Self.otherKinds).joined(separator: ", "))
        }
        let (client, output) = try global.connect(scope)
        let (kind, name) = try await Self.subject(given, self.name ?? self.kind, client)
        let (view, json): (WhyView, [UInt8]) = try await ask(kind, name, client)
        try output.show(json: json, names: [view.name]) { WhyText.rendered(view, $0, namespaceFlag: scope.flag) }
    }

    private func ask(_ kind: String, _ name: String, _ client: Client) async throws -> (WhyView, [UInt8]) {
        func why(_ kind: String, _ name: String) async throws -> (WhyView, [UInt8]) {
            let answer: Answer<WhyView> = try await client.call(SystemAPI.why, kind, name)
            return (answer.value, answer.body)
        }
        var failure: CLIError
        do { return try await why(kind, name) } catch let error as CLIError { failure = error }
        // A database also goes by the name of its app or its service.
        if kind == "database", failure.exit == .notFound {
            return try await why("app", try await client.call(DatabaseAPI.get, name).value.app)
        }
        guard failure.exit == .notFound, kind == "app" || kind == "node" else { throw failure }
        if self.name == nil {
            do { return try await why("any", name) } catch  where error.hasExit(.usage) {}
        }
        // Without the list the error is as true.
        let list = kind == "app" ? AppAPI.list.description : NodeAPI.list.description
        let known: Answer<Names>? = try? client.decode(try await client.send(client.request(list)))
        let names: [String] = known?.value.items.map(\.name) ?? []
        // Display only: the node may have suggested that name itself.
        if !names.contains(name), let nearest = Suggestion.nearest(to: name, among: names),
            failure.hint?.contains("`\(nearest)`") != true
        {
            failure.hint = "did you mean `\(nearest)`? \(failure.hint ?? "")"
        }
        throw failure
    }

    /// `APP/SERVICE` is answered with its app, `APP.N` with its task.
    /// - Throws: `notFound` for a service that the app does not have, with the nearest that it has.
    private static func subject(
        _ kind: String, _ name: String, _ client: Client
    ) async throws -> (kind: String, name: String) {
        // People paste a whole URL. Names of other objects have no dot before a slash or a colon.
        let address: Substring = name.firstRange(of: "://").map { name[$0.upperBound...] } ?? name[...]
        let host: String = String(address.prefix { !"/:?#".contains($0) })
        if kind == "route" || kind == "app" && host != name && host.contains(".") && !host.hasSuffix(".apps") {
            return ("route", host)
        }
        if kind == "service", name.contains("/") { return try await subject("app", name, client) }
        // What is no target is an app that is not there.
        guard kind == "app" || kind == "task", name.contains(where: { $0 == "/" || $0 == "." }),
            let target = try? TaskTarget(try await KindName.meant([name], client).first ?? name)
        else { return (kind, name) }
        guard let app = try await ifFound({ try await client.call(AppAPI.get, target.app) }) else {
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
    let nouns: [String] = WhyCommand.kinds + ["volume", "database", "route", "secret", "config", "cron", "model"]
    guard let kind = words.prefix(index).first(where: { nouns.contains($0) }) else {
        let apps = await NameCompletion.names(of: "app", words: words)
        return WhyCommand.kinds + apps
    }
    return await NameCompletion.names(of: kind, words: words)
}
