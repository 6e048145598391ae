// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
package import Console
package import Model
internal import Parse

/// The flags of a `logs` verb that select a part of the log.
package enum LogQuery {
    /// Also checks `grep`, which the caller sends with each request.
    package static func range(
        tail: TailCount?, since: String?, until: String?, grep: String?, now: Timestamp
    ) throws -> Client.Query {
        let count: String? = try tail?.query()
        if let grep {
            do throws(LinePattern.Flaw) { _ = try LinePattern(grep) } catch {
                throw CLIError.usage("invalid --grep `\(grep)`: \(error.message)", hint: error.hint)
            }
        }
        let start: Timestamp? = try since.map { try DurationParser.since($0, now: now) }
        let end: Timestamp? = try until.map { try DurationParser.since($0, now: now, flag: "--until") }
        return [("tail", count), ("since", start?.description), ("until", end?.description)]
    }
}

extension TaskLogPrinter {
    /// Prints the lines in the range. With `follow`, it also prints those that come later.
    package mutating func show(
        _ client: Client, app: String? = nil, from endpoint: Endpoint<NoBody, RawBody> = TaskAPI.logs,
        range: Client.Query, choice: Client.Query = [], follow: Bool = false
    ) async throws {
        if follow {
            var lines = TaskLogFollow(
                client: client, app: app, query: [("follow", "true")] + choice, terminal: output.terminal)
            lines.endpoint = endpoint
            try await lines.run(from: range, pause: { flush() }) { try write($0, $1) }
        } else {
            try await client.logs(app: app, from: endpoint, range + choice, timeout: .seconds(600), pause: { flush() })
            {
                try write($0, $1)
            }
        }
    }
}
