// SPDX-License-Identifier: Apache-2.0
package import Model
package import Store

/// The parts of a node that the API server needs for every request. Route handlers capture everything else themselves.
package protocol APINode: Sendable {
    /// The last applied entry: what is read from now on is at least that new.
    var appliedIndex: UInt64 { get }
    /// For how long this node has known no leader; nil while it knows one.
    var leaderlessMilliseconds: Int64? { get }
    /// The logins to the web UI.
    var page: PageSessions { get }

    /// Waits briefly while a new node does not know its feature level, on which the defaults of a change depend.
    func waitForFeatureLevel() async throws
    /// Waits until local reads are as current as `consistency` requires.
    /// - Returns: the index that the state must have reached; 0 if any index will do.
    @discardableResult
    func readBarrier(_ consistency: ReadConsistency) async throws -> UInt64
    /// Reads the local state, so that authentication works without a leader.
    func apiToken(_ id: String) async throws -> APITokenRow?
    /// Nil for a token that has only the secret that it was created with.
    func tokenRotation(_ id: String) async throws -> TokenRotation?
    /// The name of the node that one of a certificate's alternative names identifies.
    func node(named names: [String]) async throws -> String?
    /// Whether the cluster still has a node of this name.
    func hasNode(named name: String) async throws -> Bool
    /// Adds an entry to the audit log without waiting.
    func record(_ act: Act)
    /// Adds an entry to the audit log, and returns once a crash cannot lose it.
    func recordDurably(_ act: Act) async
}

/// Verifies the tokens that a node gives to its containers.
package protocol TaskAuthenticator: Sendable {
    /// - Parameters:
    ///   - text: the value of the `Authorization` header.
    ///   - isOpen: true for a stream that has already started. Its token may have expired since.
    /// - Throws: `unauthenticated`.
    func caller(_ text: String?, now: Timestamp, isOpen: Bool) async throws -> Caller
}
