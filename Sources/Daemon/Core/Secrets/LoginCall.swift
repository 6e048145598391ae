// SPDX-License-Identifier: Apache-2.0
package import Model
package import Raft
package import Replication
package import Store

/// What nodes ask one another about logins of registries.
package enum LoginCall: Codable, Sendable {
    /// The login itself, as it is in that version or a later one.
    case open(registry: String, version: UInt64)
    /// Encrypts a secret for the state, for a node that lacks the key.
    case seal(Secret)
}

/// Answers such calls on a node that holds the cluster's key.
package struct LoginResponder: Sendable {
    package let state: StateMachine
    package let files: ClusterFiles

    package init(state: StateMachine, files: ClusterFiles) {
        self.state = state
        self.files = files
    }

    /// - Throws: `forbidden` for a caller that is not in the cluster now; `conflict` where this node cannot do it.
    package func answer(_ call: LoginCall, for member: MemberID) async throws -> SealCall.Answer {
        try await state.read { try $0.requireMember(member) }
        switch call {
        case .open(let registry, let version):
            let row = try await state.read { try $0.registryLogin(registry) }
            guard let row, row.version >= version else {
                throw Problem(.conflict, "this node has not received the login for registry \(registry) yet")
            }
            return SealCall.Answer(login: try open(row))
        case .seal(let secret): return SealCall.Answer(sealed: try key().seal(secret.text))
        }
    }

    /// - Throws: `Problem` without a key, `DaemonError` with another than it was sealed with.
    package func open(_ row: RegistryLoginRow) throws -> RegistryLogin {
        RegistryLogin(username: row.username, secret: Secret(try key().open(row.sealedSecret)))
    }

    private func key() throws(Problem) -> ClusterKey {
        guard let key = files.clusterKey() else {
            throw Problem(.conflict, "this node does not have the cluster key")
        }
        return key
    }
}
