// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Who asks.
struct Caller: Hashable, Sendable {
    enum Kind: String, Sendable { case socket, certificate, token, task, anybody }

    var kind: Kind
    /// Of the token or the node.
    var name: String
    /// Id of the token, or of the task.
    var token: String?
    var role: APIRole
    /// Nil: all.
    var namespace: String?
    var expiresAt: Timestamp?
    /// Rights of its role that it does not have.
    var without: [APIRight] = []

    /// Whoever may open the socket.
    static let root = Caller(kind: .socket, name: "root", role: .admin)
    /// Asks for what anybody may see.
    static let nobody = Caller(kind: .anybody, name: "", role: .viewer)
}

extension Caller {
    /// For people who look at what was done.
    var label: String { kind == .token && name.isEmpty ? token ?? "" : name }
}

extension Caller: CustomStringConvertible {
    /// For refusals and logs.
    var description: String {
        switch kind {
        case .socket: "whoever opened the socket"
        case .anybody: "anybody"
        case .certificate: "node `\(name)`"
        case .task: "a container of `\(name)`"
        case .token: name.isEmpty ? "token \(token ?? "")" : "token \(token ?? "") (`\(name)`)"
        }
    }
}
