// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Raft
package import Replication

/// Calls to a node that holds the cluster's key, to encrypt or decrypt something.
package enum SealCall: NodeCall {
    /// Logins of registries, for any node of the cluster.
    case login(LoginCall)
    /// A secret of one of the sender's tasks.
    case secret(SecretCall)

    package struct Answer: Codable, Sendable {
        package var login: RegistryLogin?
        /// Of `seal`.
        package var sealed: String?
        package var secret: SecretBytes?

        package init(login: RegistryLogin? = nil, sealed: String? = nil, secret: SecretBytes? = nil) {
            self.login = login
            self.sealed = sealed
            self.secret = secret
        }
    }
}

extension SealCall {
    package static func register(with calls: NodeCalls) {
        let logins = LoginResponder(state: calls.state, files: calls.files)
        let secrets = SecretResponder(state: calls.state, files: calls.files)
        calls.register(Self.self) { call, member in
            switch call {
            case .login(let call): try await logins.answer(call, for: member)
            case .secret(let call): try await secrets.answer(call, for: member)
            }
        }
    }
}
