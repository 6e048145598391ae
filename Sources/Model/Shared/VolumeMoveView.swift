// SPDX-License-Identifier: Apache-2.0

/// Volumes on their way to another node. What the same tasks mount goes together.
public struct VolumeMoveView: Hashable, Codable, Sendable {
    /// In the order of a move that succeeds.
    public enum Phase: String, Codable, Sendable, CaseIterable {
        /// All files are copied while their apps run.
        case copying
        /// Nothing runs with them: what changed meanwhile is copied.
        case finishing
        /// They are on the new node, and their apps start there.
        case starting
        /// Those did not get well there: they end, to run again where they were.
        case returning
        /// It is decided where they are; the copy on the other node is deleted.
        case cleaning
        case done
        /// They are where they were.
        case failed

        public var isOver: Bool { self == .done || self == .failed }
        /// No task may begin to use them.
        public var isHeld: Bool { self == .finishing || self == .returning }
    }

    public var namespace: String
    /// Sorted.
    public var volumes: [String]
    public var from: String
    public var to: String
    /// The apps stop for `finishing`, and run again from `starting`.
    public var phase: Phase
    public var copiedBytes: Int64
    /// What they used when it began; nil where that could not be measured.
    public var totalBytes: Int64?
    /// Why the volumes stay or return.
    public var reason: Reason?
    public var beganAt: Timestamp
    /// When the phase began.
    public var changedAt: Timestamp

    public init(
        namespace: String, volumes: [String], from: String, to: String, phase: Phase, copiedBytes: Int64,
        totalBytes: Int64?, reason: Reason?, beganAt: Timestamp, changedAt: Timestamp
    ) {
        self.namespace = namespace
        self.volumes = volumes
        self.from = from
        self.to = to
        self.phase = phase
        self.copiedBytes = copiedBytes
        self.totalBytes = totalBytes
        self.reason = reason
        self.beganAt = beganAt
        self.changedAt = changedAt
    }
}
