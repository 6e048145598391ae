// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
package import Model
internal import Synchronization

/// A verb that runs with `--dry-run`: each of its writes asks the daemon what it would do. The verb asks nothing, shows nothing, and
/// ends where it needs the answer of a write that was made.
package final class DryRun: Sendable {
    /// The verb cannot go on, and need not.
    package struct Ended: Error {
        package init() {}
    }

    @TaskLocal package static var current: DryRun?

    private struct State {
        var changes: [DryRunView.Item] = []
        var failure: CLIError?
    }

    /// In the place of the answer to a write.
    package static let reply = APIReply(status: 204, headers: ["hivemind-dry-run": "true"], body: [])

    private let state = Mutex(State())

    package init() {}

    /// The changes that the daemon reported, and the error that the verb would end with.
    package var outcome: (changes: [DryRunView.Item], failure: CLIError?) {
        state.withLock { ($0.changes, $0.failure) }
    }

    /// Apps that would be deleted by now.
    private var gone: [String] {
        state.withLock { $0.changes }.filter { $0.kind == "app" && $0.change == "deleted" }.map(\.name)
    }

    /// For each write.
    var query: [(String, String?)] {
        let gone = gone
        return [("dry_run", "true"), ("without", gone.isEmpty ? nil : gone.joined(separator: ","))]
    }

    /// Those of these apps that would still be there; all of them outside of a dry run.
    package static func remaining(_ apps: [String]) -> [String] {
        let gone = current?.gone ?? []
        return apps.filter { !gone.contains($0) }
    }

    /// Takes the daemon's answer to a write.
    func note(_ reply: APIReply) throws {
        guard let view = try? JSON.decode(DryRunView.self, from: Data(reply.body)), view.dryRun else {
            throw CLIError(
                .general, "the daemon did not respond with a dry-run result",
                hint: "check whether the change was applied, and compare versions with `hivemind version`")
        }
        state.withLock { state in
            let known = Set(state.changes)
            state.changes += view.changes.filter { !known.contains($0) }
        }
    }

    /// What the verb would fail with at its end, which it may not reach.
    package func failLater(_ error: CLIError) { state.withLock { $0.failure = error } }

    /// A loop that a dry run goes through to its end.
    package static func each<Item>(_ items: [Item], _ work: (Item) async throws -> Void) async throws {
        var isEnded = false
        for item in items {
            do { try await work(item) } catch is Ended { isEnded = true }
        }
        if isEnded { throw Ended() }
    }

}
