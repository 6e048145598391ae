// SPDX-License-Identifier: Apache-2.0

/// An address that is not where it should be.
public struct AddressFinding: Hashable, Codable, Sendable {
    public enum Kind: String, Codable, Sendable, CaseIterable {
        /// A link has it, no task does.
        case leaked
        /// A running task should have it, no link does.
        case missing
        /// The link of a task has another one than the state says.
        case wrong
        /// Two tasks or services have it.
        case duplicate
        /// It is not in the range of its node or of the cluster.
        case outside
    }

    public var kind: Kind
    public var address: IPv4Address
    /// Name of the node; nil for a service's.
    public var node: String?
    /// What is wrong, and with which task or service.
    public var message: String
    public var hint: String
    /// The commands in `hint`, as data.
    public var actions: [FixAction]?

    public init(_ kind: Kind, _ address: IPv4Address, node: String?, _ message: String, advice: Hint) {
        self.kind = kind
        self.address = address
        self.node = node
        self.message = message
        (hint, actions) = (advice.text, advice.actions)
    }
}
