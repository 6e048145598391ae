// SPDX-License-Identifier: Apache-2.0

/// What would become of one service.
public struct ServicePlanView: Hashable, Codable, Sendable {
    public enum Action: String, Codable, Sendable, CaseIterable {
        case added, changed
        /// Its tasks are replaced, as a deploy before this one failed.
        case restarted
        case unchanged, removed
    }

    public enum Interruption: String, Codable, Sendable, CaseIterable {
        /// New tasks answer before old ones stop.
        case none
        /// One task after the other stops before the next one starts; the others answer.
        case oneByOne = "one_by_one"
        /// Nobody answers between the end of the old task and the start of the new one.
        case stoppedFirst = "stopped_first"
    }

    public var name: String
    public var action: Action
    /// Values of variables are hidden.
    public var changes: [SpecChange]
    /// Where its tasks would be, by the names of nodes.
    public var nodes: [PlacementPlanView]
    /// The replicas that would fit on no node, with the reason.
    public var unplaced: Int
    public var reason: Reason?
    public var interruption: Interruption
    /// Why tasks are stopped first.
    public var interruptionReason: String?
    /// Nil for a service that would be removed.
    public var image: ImagePlanView?

    public init(name: String, action: Action, changes: [SpecChange]) {
        self.name = name
        self.action = action
        self.changes = changes
        nodes = []
        unplaced = 0
        interruption = .none
    }
}

/// Tasks of a service on one node.
public struct PlacementPlanView: Hashable, Codable, Sendable {
    public enum Source: String, Codable, Sendable, CaseIterable {
        /// The node has the image.
        case here
        /// Another node gives it.
        case node
        case registry
        /// It is made before the deploy.
        case built
        /// Nobody has it.
        case nowhere
    }

    public var node: String
    /// Tasks that would start there.
    public var starts: Int
    /// Tasks that run there and stay.
    public var stays: Int
    /// Where the node gets the image.
    public var image: Source

    public init(node: String, starts: Int, stays: Int, image: Source) {
        self.node = node
        self.starts = starts
        self.stays = stays
        self.image = image
    }
}

public struct ImagePlanView: Hashable, Codable, Sendable {
    /// As it was written.
    public var name: String
    /// The digest of the name; nil if the image is not found.
    public var digest: String?
    /// The nodes that have this digest.
    public var nodes: [String]
    /// Nil where the registry need not be asked.
    public var isInRegistry: Bool?
    /// Why it is unavailable.
    public var reason: Reason?

    public init(
        name: String, digest: String? = nil, nodes: [String] = [], isInRegistry: Bool? = nil, reason: Reason? = nil
    ) {
        self.name = name
        self.digest = digest
        self.nodes = nodes
        self.isInRegistry = isInRegistry
        self.reason = reason
    }
}
