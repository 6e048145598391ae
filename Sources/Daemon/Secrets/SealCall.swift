// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Raft

/// Calls to a node that holds the cluster's key, to encrypt or decrypt something.
enum SealCall: NodeCall {
    /// Logins of registries, for any node of the cluster. From feature level 5 on.
    case login(LoginCall)
    /// A secret of one of the sender's tasks. From feature level 5 on.
    case secret(SecretCall)

    struct Answer: Codable, Sendable {
        var login: RegistryLogin?
        /// Of `seal`.
        var sealed: String?
        var secret: SecretBytes?
    }
}

extension SealCall {
    static func register(with calls: NodeCalls) {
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
