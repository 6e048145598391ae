// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model

package struct DatabaseCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "database", abstract: "Run PostgreSQL with failover and backups.",
        subcommands: [
            DatabaseCreate.self, DatabaseList.self, DatabaseInfo.self, DatabaseShell.self, DatabaseSwitchover.self,
            DatabaseBackup.self, DatabaseRestore.self, DatabaseVerify.self, DatabaseUpgradeCommand.self,
            DatabaseImport.self, DatabaseExport.self, DatabaseDelete.self,
        ])

    package init() {}
}

extension NameArgument {
    func database() throws -> String { Self.database(try required("database")) }

    /// Also accepts `APP/SERVICE`.
    static func database(_ word: String) -> String {
        let parts: [String] = word.split(separator: "/").map(String.init)
        return parts.count == 2 ? DatabaseService.name(app: parts[0], service: parts[1]) : word
    }
}

/// Waits for a change of a database.
struct DatabaseWatch {
    let client: Client
    let output: Output
    private let isWaiting: Bool
    private let deadline: WaitDeadline

    init(_ global: GlobalOptions, _ scope: NamespaceOption, _ wait: WaitOptions, patience: Duration? = nil) throws {
        (client, output) = try global.connect(scope)
        isWaiting = !wait.isNotWaiting
        let usual: WaitTimeout? = wait.timeout == nil ? patience.map(WaitTimeout.byDefault) : nil
        deadline = WaitDeadline(timeout: try usual ?? wait.limit(), started: output.terminal.elapsed())
    }

    /// Polls until `isDone`, then prints `text`. With `--no-wait`, it only reports the start.
    @discardableResult
    func follow(
        _ first: Answer<DatabaseView>, _ action: String, until isDone: (DatabaseView) async throws -> Bool,
        text: (DatabaseView, Style) -> String
    ) async throws -> DatabaseView {
        let name: String = first.value.name
        guard isWaiting else {
            try output.report(first, name: name, "\(action) of database `\(name)` started")
            return first.value
        }
        var answer: Answer<DatabaseView> = first
        var pause: Duration = .milliseconds(100)
        var shown: Set<String> = []
        var deadline: WaitDeadline = deadline
        let quietUntil: Duration = output.terminal.elapsed() + .seconds(10)
        while true {
            if answer.value.status != .unknown, try await isDone(answer.value) { break }
            await deadline.update(at: output.terminal.elapsed(), app: answer.value.app, client)
            guard output.terminal.elapsed() < deadline.end else {
                let causes: String = answer.value.problems.map { "; \($0.message)" }.joined()
                throw CLIError(
                    .timeout, "timed out waiting for the \(action) of database `\(name)`\(causes)",
                    hint: "it continues; run `hivemind database info \(name)\(output.context)` to see its progress")
            }
            if output.terminal.elapsed() > quietUntil {
                let lines: [String] =
                    ["waiting for the \(action) of database `\(name)`"]
                    + answer.value.problems.map { "  \($0.message)" } + steps(of: action, answer.value)
                for line in lines where shown.insert(line).inserted { output.note(line) }
            }
            try await output.terminal.sleep(pause)
            pause = min(pause * 1.1, .milliseconds(500))
            answer = try await client.call(DatabaseAPI.get, name)
        }
        try output.show(json: answer.body, names: [name]) { text(answer.value, $0) }
        return answer.value
    }

    /// Without the percentage, so that each step is printed once.
    private func steps(of action: String, _ view: DatabaseView) -> [String] {
        let progress: String? = action == "verification" ? view.verification?.progress : view.job?.progress
        return progress.map { ["  \($0.prefix { $0 != ":" })"] } ?? []
    }

    /// Whether the job that `first` started has succeeded.
    static func hasFinished(_ first: DatabaseView, in view: DatabaseView, hint: String) throws -> Bool {
        guard let job = view.job, job.id == first.job?.id else {
            throw CLIError(
                .conflict, "another backup or restore has started, so the result is unknown",
                hint: "hivemind database info \(view.name)\(ObjectKey.flag(namespace: view.namespace))")
        }
        if let error = job.error {
            throw CLIError(.general, "the \(job.kind.rawValue) of database `\(view.name)` failed: \(error)", hint: hint)
        }
        return !job.running
    }
}
