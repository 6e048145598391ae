// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import FoundationEssentials
internal import Model
package import Store

/// Runs the SQL queries of callers and checks their files, each in a child process.
///
/// `share` is `Caller.share`. Each method throws a `Problem` that names the limit which the input exceeds.
package struct CallerInput: Sendable {
    private struct Query: Codable {
        var sql: String
        var withSecrets: Bool
        var path: String
    }

    private struct ComposeFile: Codable {
        var request: ComposeCheckRequest
        var volumes: Set<String>
    }

    private let queries = Runner(of: "SQL queries", slots: 4, perShare: 1, patience: .seconds(15))
    private let fileChecks = Runner(of: "file checks", slots: 4, perShare: 1, patience: .seconds(15))
    private let sql: ChildFunction<Query>
    private let compose: ChildFunction<ComposeFile>
    private let model: ChildFunction<ServedModelCheckRequest>

    package init(_ readers: FileReaders) {
        sql = ChildFunction(
            name: "query", subject: "the query", hint: "narrow the query, or select fewer or smaller columns",
            limits: RunLimits(time: .seconds(StateMachine.querySeconds), memoryBytes: 256 << 20, outputBytes: 24 << 20)
        ) { query in
            // Another user can neither open the state nor the files beside it, but can read what is already open.
            try Self.encode(
                try StateMachine.query(
                    query.sql, withSecrets: query.withSecrets, at: query.path, whenOpen: FunctionHost.leaveRoot))
        }
        compose = ChildFunction(
            name: "compose", subject: "the check of the Compose file",
            hint: "make the file smaller, or deploy it with `hivemind up`",
            limits: RunLimits(time: .seconds(20), memoryBytes: 256 << 20, outputBytes: 8 << 20)
        ) { try JSON.encode(readers.compose($0.request, $0.volumes)) }
        model = ChildFunction(
            name: "model", subject: "the check of the model definition", hint: "make the file smaller",
            limits: RunLimits(time: .seconds(20), memoryBytes: 256 << 20, outputBytes: 1 << 20)
        ) { try JSON.encodeExact(readers.model($0)) }
    }

    /// Call first in `main`. In a child process, it answers the request and exits.
    package func serveIfChild() {
        sql.serveIfCalled()
        compose.serveIfCalled()
        model.serveIfCalled()
        FunctionHost.becomeAvailable()
    }

    /// - Returns: a `QueryView` in the API's JSON.
    package func query(_ text: String, withSecrets: Bool, of state: StateMachine, for share: String) async throws
        -> [UInt8]
    {
        guard FunctionHost.isAvailable, let path: String = state.path else {
            return try await queries.slots.withSlot(for: share, within: queries.patience) {
                Array(try Self.encode(try await state.query(text, withSecrets: withSecrets)))
            }
        }
        let absolute: String = path.hasPrefix("/") ? path : "\(FileManager.default.currentDirectoryPath)/\(path)"
        return try await sql.call(
            Query(sql: text, withSecrets: withSecrets, path: absolute),
            opening: [absolute, "\(absolute)-wal", "\(absolute)-shm"], on: queries, for: share)
    }

    /// - Parameter volumes: the volumes that exist, for those that the file calls `external`.
    /// - Returns: a `ComposeCheckView` in the API's JSON.
    package func check(_ request: ComposeCheckRequest, volumes: Set<String>, for share: String) async throws -> [UInt8]
    {
        try await compose.call(ComposeFile(request: request, volumes: volumes), on: fileChecks, for: share)
    }

    package func check(_ request: ServedModelCheckRequest, for share: String) async throws -> ServedModelReport {
        let answer: [UInt8] = try await model.call(request, on: fileChecks, for: share)
        return try JSON.decodeExact(ServedModelReport.self, from: Data(answer))
    }

    private static func encode(_ view: QueryView) throws -> Data {
        do { return try JSON.encode(view) } catch {
            throw Problem(.badRequest, "the result contains an infinite number", hint: "cast it to text")
        }
    }
}
