// SPDX-License-Identifier: Apache-2.0
public import Model

/// Something that a node has done by itself, such as replacing a hung program.
public struct NodeEvent: Hashable, Codable, Sendable {
    public var node: NodeID
    /// One word.
    public var what: String
    public var detail: String

    public init(node: NodeID, what: String, detail: String) {
        (self.node, self.what, self.detail) = (node, what, detail)
    }
}

extension Applier {
    func recordNodeEvent(_ event: NodeEvent) throws -> Applied.Outcome {
        guard let node = try StateView(db: db).node(event.node) else { return .refused(Self.noNode(event.node)) }
        try happened(.node, ObjectKey(namespace: "", name: node.name), event.what, detail: event.detail)
        note(.node, "", node.name, .updated)
        return .done(.changed)
    }
}
