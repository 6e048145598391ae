// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model

struct DatabaseVerify: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "verify", abstract: "Check that the backups of a database can be restored.",
        discussion: """
            Restores the newest backup and its WAL from each target into a scratch replica,
            reads all data, and deletes the copy. The running data is not touched. One
            node needs disk space for the copy. This also runs daily.
            """,
        examples: "database verify db")

    @OptionGroup var name: NameArgument
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let watch: DatabaseWatch = try DatabaseWatch(global, scope, wait)
        let first: Answer<DatabaseView> = try await watch.client.call(DatabaseAPI.verify, try name.database())
        try await watch.follow(first, "verification") { view in
            guard let test = view.verification else {
                throw CLIError(
                    .conflict, "the verification of database `\(view.name)` was cancelled",
                    hint: "the database was restored, or its backups were turned off; try again")
            }
            guard let error = test.error else { return !test.running }
            throw CLIError(
                .general, "the verification of database `\(view.name)` failed: \(error)",
                hint: "the running data was not changed; make a new backup, and verify again")
        } text: { view, _ in
            let lines: [String] = (view.verification?.results ?? []).map {
                "\($0.summary); checked with \($0.check == "full read" ? "a full read" : $0.check ?? "")\n"
            }
            return "database `\(view.name)` can be restored\n" + lines.joined()
        }
    }
}
