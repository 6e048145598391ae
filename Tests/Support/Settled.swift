// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Waits until the nodes behind `sockets` have nothing left to do that could surprise a test.
///
/// Each is ready and registered, and has applied the commits that any of them knew. The feature level has risen, three or more
/// nodes have three voters, and no controller has a key that is due.
func waitUntilSettled(sockets: [String]) async throws {
    var index = 0
    for socket in sockets {
        let commit: Int = try await eventually("the node at \(socket) has settled") { try await settledCommit(socket) }
        index = max(index, commit)
    }
    for socket in sockets where sockets.count > 1 {
        try await eventually("the node at \(socket) has applied entry \(index)") { () async throws -> Bool in
            let status = try await APIQuestion.ask("GET", "/v1/status", body: nil, socket: socket)
            return status["applied_index"].int ?? 0 >= index
        }
    }
}

/// - Returns: the node's commit index.
/// - Throws: `TestFailure` with the reason why the node has not settled.
private func settledCommit(_ socket: String) async throws -> Int {
    _ = try await APIQuestion.text("GET", "/ready", body: nil, socket: socket)
    let rows = try await APIQuestion.ask("GET", "/v1/nodes?consistency=local", body: nil, socket: socket).items
    let view = try await APIQuestion.ask("GET", "/v1/cluster", body: nil, socket: socket)
    let versions = rows.map { $0["version"].string ?? "" }
    guard !versions.isEmpty else { throw TestFailure("no node is registered") }
    let level = FeatureLevel.allCases.last { versions.allSatisfy($0.isKnown) }
    // Voters are added and the level rises only while all nodes are ready.
    if rows.allSatisfy({ $0["state"].string == "ready" }) {
        if let level, let current = view["feature_level"].int, current < level.rawValue {
            throw TestFailure("the feature level is \(current), not \(level.rawValue)")
        }
        let voters = rows.count { $0["role"].string == "voter" }
        if rows.count >= 3 && voters < 3 { throw TestFailure("only \(voters) nodes vote") }
    }
    let metrics = try await APIQuestion.text("GET", "/metrics", body: nil, socket: socket)
    for line in metrics.split(separator: "\n") where line.hasPrefix("hivemind_controller_due_keys") {
        if line.split(separator: " ").last.flatMap({ Double($0) }) != 0 { throw TestFailure(String(line)) }
    }
    return view["commit_index"].int ?? 0
}
