// SPDX-License-Identifier: Apache-2.0
package import Model
package import Store

/// Who asks.
package struct Caller: Hashable, Sendable {
    package enum Kind: String, Sendable { case socket, certificate, token, task, fleet, anybody }

    package var kind: Kind
    /// Of the token or the node; `fleet:NAME` for a fleet hub.
    package var name: String
    /// Id of the token, or of the task.
    package var token: String?
    package var role: APIRole
    /// Nil: all.
    package var namespace: String?
    package var expiresAt: Timestamp?
    /// Rights of its role that it does not have.
    package var without: [APIRight] = []
    /// SHA-256 of the secret that authenticated a token, hexadecimal. A rotated token has two secrets for a while.
    package var secretHash: String?
    /// Whether that secret should or must be renewed.
    package var standing: TokenRotation.Standing = .valid
    /// Set for a token that single sign-on issued.
    package var session: TokenSession?
    /// Set when stored work acts. Work that it stores in turn ends with the same grant.
    package var grant: StoredGrant?
    /// The client's IP address, if the request came through the web proxy.
    package var address: String?

    package init(
        kind: Kind, name: String, token: String? = nil, role: APIRole, namespace: String? = nil,
        expiresAt: Timestamp? = nil, without: [APIRight] = []
    ) {
        self.kind = kind
        self.name = name
        self.token = token
        self.role = role
        self.namespace = namespace
        self.expiresAt = expiresAt
        self.without = without
    }

    /// Whoever may open the socket.
    package static let root = Caller(kind: .socket, name: "root", role: .admin)
    /// Asks for what anybody may see.
    static let nobody = Caller(kind: .anybody, name: "", role: .viewer)
}

extension Caller {
    /// Whether a binding or a missing right limits the workloads that it may touch.
    package var isRestricted: Bool { namespace != nil || !without.isEmpty }

    /// Whether it may read what `HiddenValues` hides.
    package var readsValues: Bool { role != .viewer && !without.contains(.secret) }

    /// For people who look at what was done.
    package var label: String { kind == .token && name.isEmpty ? token ?? "" : name }
}

extension Caller: CustomStringConvertible {
    /// For refusals and logs.
    package var description: String {
        switch kind {
        case .socket: "the local socket user"
        case .anybody: "an anonymous caller"
        case .certificate: "node `\(name)`"
        case .task: "a container of `\(name)`"
        case .fleet: "the fleet link `\(name)`"
        case .token: name.isEmpty ? "token \(token ?? "")" : "token \(token ?? "") (`\(name)`)"
        }
    }
}
