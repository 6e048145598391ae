// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct AppDiff: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "diff", abstract: "Show the differences between two releases.",
        discussion: """
            By default, compares the current release with the previous one. The values of
            environment variables are hidden unless you pass --show-env.
            """,
        examples: "app diff web", "app diff web --release 2 --to 5")

    @OptionGroup var app: AppNameArgument
    @Option("Release to compare from (default: the release before --to).", valueName: "n") var release: Int?
    @Option("Release to compare to (default: the current release).", valueName: "n") var to: Int?
    @Flag(help: "Show the values of environment variables.") var showEnv = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    /// What `-o json` shows.
    struct Result: Codable, Sendable {
        var app: String
        var from: Int
        var to: Int
        var changes: [SpecChange]
    }

    static let hidden = "(hidden)"

    func run() async throws {
        let name = try app.required()
        let output = try global.result(scope)
        let list = try await global.client(scope).call(AppAPI.releases, name, query: [("specs", "true")])
        let (old, new) = try pair(of: list.value.items, name)
        var changes = try SpecChange.between(old.services ?? [], new.services ?? [])
        for index in changes.indices where changes[index].isOfEnvironment && !showEnv {
            if changes[index].from != nil { changes[index].from = Self.hidden }
            if changes[index].to != nil { changes[index].to = Self.hidden }
        }
        let result = Result(app: name, from: old.release, to: new.release, changes: changes)
        try output.show(encoding: result, names: changes.map { "\($0.service)/\($0.field)" }) {
            Self.table(changes, old.release, new.release).rendered($0)
        }
        if changes.isEmpty { output.note("releases \(old.release) and \(new.release) of `\(name)` are the same") }
    }

    private func pair(of releases: [ReleaseView], _ name: String) throws(CLIError) -> (
        old: ReleaseView, new: ReleaseView
    ) {
        func find(_ number: Int) throws(CLIError) -> ReleaseView {
            if let found = releases.first(where: { $0.release == number }) { return found }
            let kept = releases.map { String($0.release) }.reversed().joined(separator: ", ")
            throw CLIError(
                .notFound, "app `\(name)` has no release \(number); available releases: \(kept)",
                hint: "run `hivemind app history \(name)\(scope.flag)` to list the releases")
        }
        let new: ReleaseView?
        if let to { new = try find(to) } else { new = releases.first }
        guard let new else { throw CLIError(.notFound, "app `\(name)` has no releases") }
        if let release { return (try find(release), new) }
        guard let old = releases.first(where: { $0.release < new.release }) else {
            throw CLIError(
                .notFound, "the history of app `\(name)` has no release before \(new.release)",
                hint: "specify both releases with --release and --to")
        }
        return (old, new)
    }

    private static func table(_ changes: [SpecChange], _ old: Int, _ new: Int) -> Table {
        let isOne = Set(changes.map(\.service)).count < 2
        return Table(
            [.init("SERVICE", wide: isOne), "FIELD", .init("RELEASE \(old)"), .init("RELEASE \(new)")],
            changes.map { [Cell($0.service), Cell($0.field), Cell($0.from, .bad), Cell($0.to, .good)] })
    }
}
