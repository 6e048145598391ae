// SPDX-License-Identifier: Apache-2.0

/// `PATCH /v1/nodes/{name}`: absent fields stay as they are.
public struct NodePatch: Hashable, Codable, Sendable {
    /// active, cordoned (no new tasks) or drained (no tasks).
    public var availability: String?
    /// auto, voter or observer.
    public var role: String?
    /// Set; null takes a label away.
    public var labels: [String: String?]?
    public var addTaints: [String]?
    public var removeTaints: [String]?
    /// The addresses for DNS records and URLs. An empty list lets the node detect them again.
    public var publicAddresses: [String]?

    public init(
        availability: String? = nil, role: String? = nil, labels: [String: String?]? = nil,
        addTaints: [String]? = nil, removeTaints: [String]? = nil
    ) {
        self.availability = availability
        self.role = role
        self.labels = labels
        self.addTaints = addTaints
        self.removeTaints = removeTaints
    }
}
