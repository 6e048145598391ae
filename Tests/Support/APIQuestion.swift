// SPDX-License-Identifier: Apache-2.0

/// Requests to the API at a node's socket, as a client in another language sends them.
///
/// `-o json` of the commands prints the same answers. Where the command is not what is tested, this spares starting it:
/// unoptimized, that computes for half a second and more, again and again where something is waited for.
enum APIQuestion {
    /// `path` with the query parameter that selects a Hivemind namespace; unchanged for nil.
    static func path(_ path: String, in namespace: String?) -> String {
        namespace.map { "\(path)\(path.contains("?") ? "&" : "?")namespace=\($0)" } ?? path
    }

    /// - Returns: what the body of the answer says; `.null` for one without.
    /// - Throws: `TestFailure` with the answer unless its status is 2xx.
    static func ask(
        _ method: String, _ path: String, body: String?, socket: String
    ) async throws -> JSONValue {
        let answer = try await text(method, path, body: body, socket: socket)
        return answer.allSatisfy(\.isWhitespace) ? .null : try JSONValue(parsing: answer)
    }

    /// The same for a body that is not JSON.
    static func text(_ method: String, _ path: String, body: String?, socket: String) async throws -> String {
        var command = ["curl", "-sS", "--fail-with-body", "--max-time", "60", "--unix-socket", socket, "-X", method]
        if body != nil { command += ["-H", "Content-Type: application/json", "--data-binary", "@-"] }
        command.append("http://localhost\(path)")
        return try await Shell.run(command, input: body, timeout: .seconds(70)).checked().stdout
    }
}
