// SPDX-License-Identifier: Apache-2.0

/// One copy of the files.
public struct WeightsVolumeView: Hashable, Codable, Sendable {
    public enum Phase: String, Codable, Sendable, CaseIterable {
        /// Until one of the others has the files.
        case waiting
        /// From the hub.
        case fetching
        /// From the node of another volume.
        case copying
        case ready
        case failed

        public var isOver: Bool { self == .ready || self == .failed }
    }

    /// Its name.
    public var volume: String
    public var node: String
    public var phase: Phase
    /// Why it failed.
    public var reason: Reason?
    /// Apps, sorted.
    public var usedBy: [String]
    /// An app or a rollback needs it.
    public var isNeeded: Bool
    /// Nil if its node does not report it.
    public var receivedBytes: Int64?
    public var bytesPerSecond: Int64?
    /// The last one since its node started.
    public var check: WeightsCheckView?

    public init(
        volume: String, node: String, phase: Phase, reason: Reason? = nil, usedBy: [String] = [],
        isNeeded: Bool = false, receivedBytes: Int64? = nil, bytesPerSecond: Int64? = nil,
        check: WeightsCheckView? = nil
    ) {
        self.volume = volume
        self.node = node
        self.phase = phase
        self.reason = reason
        self.usedBy = usedBy
        self.isNeeded = isNeeded
        self.receivedBytes = receivedBytes
        self.bytesPerSecond = bytesPerSecond
        self.check = check
    }
}

/// All files of a volume are read and compared with their digests.
public struct WeightsCheckView: Hashable, Codable, Sendable {
    public var checkedBytes: Int64
    public var isOver: Bool
    /// Paths of files that are damaged or gone.
    public var damaged: [String]
    /// Why it came to no result.
    public var reason: Reason?

    public init(checkedBytes: Int64 = 0, isOver: Bool = false, damaged: [String] = [], reason: Reason? = nil) {
        self.checkedBytes = checkedBytes
        self.isOver = isOver
        self.damaged = damaged
        self.reason = reason
    }
}
