// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model

/// Waits for the leader to act on a change of a source.
struct SourceWatch: Sendable {
    let name: String
    let client: Client
    let output: Output
    private let isWaiting: Bool
    private let deadline: WaitDeadline

    init(_ app: AppNameArgument, _ global: GlobalOptions, _ scope: NamespaceOption, _ wait: WaitOptions) throws {
        name = try app.required()
        (client, output) = try global.connect(scope)
        isWaiting = !wait.isNotWaiting
        deadline = WaitDeadline(timeout: try wait.limit(), started: output.terminal.elapsed())
    }

    func finish(_ accepted: Answer<SourceView>) async throws {
        var announced: String?
        var answer: Answer<SourceView> = accepted
        if isWaiting {
            answer = try await poll { view in
                if let commit = view.deployingCommit, commit != announced {
                    output.note("deploying commit \(commit.prefix(12))")
                }
                announced = view.deployingCommit
                return view.revision >= accepted.value.revision && view.observedRevision == view.revision
            }
        }
        if isWaiting, let error: SourceFailure = answer.value.error {
            for line in error.log ?? [] { output.terminal.note("  | \(line.printable)") }
            let exit: CLIExitStatus =
                error.commit == nil ? .general : answer.value.commit == nil ? .deployFailed : .rolledBack
            throw CLIError(exit, SourceText.message(error), hint: error.hint)
        }
        try output.show(json: answer.body, names: [name]) { SourceText.details(answer.value, $0) }
        output.next("app source info \(name)", "app history \(name)")
    }

    /// Reads the node's own state, so that the wait survives a change of the leader.
    func poll(until isDone: (SourceView) -> Bool) async throws -> Answer<SourceView> {
        var deadline: WaitDeadline = deadline
        while true {
            let answer: Answer<SourceView> = try await client.call(
                SourceAPI.get, name, query: [("consistency", "local")])
            if isDone(answer.value) { return answer }
            await deadline.update(at: output.terminal.elapsed(), app: name, client)
            try await output.terminal.pause(
                .milliseconds(400), until: deadline.end,
                timeout: "stopped waiting; the source of `\(name)` is still \(answer.value.state.rawValue)",
                hint: "run `hivemind app source info \(name)\(output.context)` to see its progress")
        }
    }
}
