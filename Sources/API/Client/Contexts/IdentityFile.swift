// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Glibc
internal import Model

/// The token that a container has for the API of its cluster, where its service has an identity.
public struct IdentityFile: Sendable {
    public let path: String

    /// Nil outside of such a container.
    public init?(_ environment: Environment) {
        if let named = environment(ContainerIdentity.tokenVariable), !named.isEmpty {
            path = named
        } else if access(ContainerIdentity.tokenPath, R_OK) == 0 {
            path = ContainerIdentity.tokenPath
        } else {
            return nil
        }
    }

    /// Uses the token file at this path.
    public init(path: String) { self.path = path }

    /// As it is now: it is renewed while the container runs.
    public var token: String? {
        let text = fileContents(path).map { String(utf8: $0) }
        return text.map { String($0.filter { !$0.isWhitespace }) }.flatMap { $0.isEmpty ? nil : $0 }
    }
}
