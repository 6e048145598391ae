// SPDX-License-Identifier: Apache-2.0
public import Model

// How a node and its cluster agree. Names are pinned in api-routes.md; absent values are written as null, so that
// every name is always there.

/// `GET /v1/status`: the node that answers, as it sees itself. Tells the truth with and without a leader.
public struct StatusView: Hashable, Codable, Sendable {
    /// The fix for `loopbackCondition`.
    public static let loopbackHint: String =
        "to let other machines join, give this node an address that they can reach: hivemind node set-address ADDRESS"

    public var node: String
    /// voter, standby or observer.
    public var role: String
    public var term: UInt64
    public var appliedIndex: UInt64
    /// Highest entry this node knows to be committed.
    public var commitIndex: UInt64
    /// Name of the leader this node follows; its own when it leads, nil when it knows none.
    @OrNull public var leader: String?
    public var version: String
    public var runtime: RuntimeInfo
    public var apps: Int
    public var tasksRunning: Int
    public var uptimeSeconds: Int
    /// Nil where the node keeps no log of its own.
    @OrNull public var log: LogStatusView?
    /// The log's disk latency over the last minute; nil without writes.
    @OrNull public var fsync: LatencyView?
    /// The newest one of this node.
    @OrNull public var snapshot: SnapshotView?
    /// Problems that need attention, such as a missing leader or a full disk.
    public var conditions: [String]
    /// The conditions that block container traffic, with their fixes.
    public var obstacles: [Reason]?
    /// True when the cluster has removed this node; otherwise left out.
    public var removed: Bool?
    /// The one of `conditions` that a loopback address for `--advertise` causes; left out when there is none.
    public var loopbackCondition: String?
    /// The one of `conditions` that reports a missing leader; left out when there is none.
    public var leaderCondition: String?

    public init(
        node: String, role: String, term: UInt64, appliedIndex: UInt64, commitIndex: UInt64 = 0, leader: String?,
        version: String, runtime: RuntimeInfo, apps: Int, tasksRunning: Int, uptimeSeconds: Int,
        log: LogStatusView? = nil, fsync: LatencyView? = nil, snapshot: SnapshotView? = nil, conditions: [String],
        obstacles: [Reason]? = nil
    ) {
        self.node = node
        self.role = role
        self.term = term
        self.appliedIndex = appliedIndex
        self.commitIndex = commitIndex
        self.leader = leader
        self.version = version
        self.runtime = runtime
        self.apps = apps
        self.tasksRunning = tasksRunning
        self.uptimeSeconds = uptimeSeconds
        self.log = log
        self.fsync = fsync
        self.snapshot = snapshot
        self.conditions = conditions
        self.obstacles = obstacles
    }
}

/// What of the log is on this node's disk.
public struct LogStatusView: Hashable, Codable, Sendable {
    /// Oldest entry; one after `lastIndex` when the log is empty.
    public var firstIndex: UInt64
    public var lastIndex: UInt64
    /// Of its files; nil where that could not be read.
    @OrNull public var bytes: Int64?

    public init(firstIndex: UInt64, lastIndex: UInt64, bytes: Int64?) {
        self.firstIndex = firstIndex
        self.lastIndex = lastIndex
        self.bytes = bytes
    }
}

/// How long something took, over the last `windowSeconds`.
public struct LatencyView: Hashable, Codable, Sendable {
    public var p50Ms: Double
    public var p99Ms: Double
    public var samples: Int
    public var windowSeconds: Int

    public init(p50Ms: Double, p99Ms: Double, samples: Int, windowSeconds: Int) {
        self.p50Ms = p50Ms
        self.p99Ms = p99Ms
        self.samples = samples
        self.windowSeconds = windowSeconds
    }
}

/// One member of the Raft configuration. Only the leader knows how far the others are: elsewhere the last three are null.
public struct MemberView: Hashable, Codable, Sendable {
    public var id: NodeID
    public var name: String
    public var address: String
    /// voter or standby.
    public var role: String
    /// Its log is durable and equal to the leader's up to this index. Nil without a leader, like `lag`.
    @OrNull public var matchIndex: UInt64?
    /// The time since the leader heard from it; 0 for the leader.
    @OrNull public var lastContactMs: Int?
    /// Entries it lacks.
    @OrNull public var lag: UInt64?
    /// Why this member and the responding node reject each other's connections.
    public var refusal: String?

    public init(
        id: NodeID, name: String, address: String, role: String, matchIndex: UInt64?, lastContactMs: Int?,
        lag: UInt64? = nil, refusal: String? = nil
    ) {
        self.id = id
        self.name = name
        self.address = address
        self.role = role
        self.matchIndex = matchIndex
        self.lastContactMs = lastContactMs
        self.lag = lag
        self.refusal = refusal
    }
}

/// `GET /v1/cluster`: the cluster as the node that answers knows it, also when there is no leader.
public struct ClusterView: Hashable, Codable, Sendable {
    public var id: String
    /// Nil when this node knows none.
    @OrNull public var leader: String?
    public var term: UInt64
    public var commitIndex: UInt64
    /// Sorted by name.
    public var members: [MemberView]
    /// Machines, members included.
    public var nodes: Int
    /// How long a node may be unreachable before it is down, such as `5s`.
    @OrNull public var downAfter: String?
    /// The feature level that all nodes support.
    @OrNull public var featureLevel: Int?
    /// By node name; absent while all are equal.
    public var versions: [String: String]?
    /// The UDP port for container traffic between nodes.
    @OrNull public var overlayPort: Int?
    /// The encryption of container traffic between nodes: `wireguard` or `none`.
    public var encryption: String?
    /// The cluster domain. This and the next fields are absent without one.
    public var domain: String?
    /// Whether the web UI is served at `hivemind.DOMAIN`.
    public var serveUi: Bool?
    /// Whether the nodes answer DNS queries for the domain.
    public var serveDns: Bool?
    /// Absent unless `serveUi` is true.
    public var uiUrl: String?
    /// Why browsers reject the certificate of `uiUrl`, with the missing step.
    public var uiWarning: Reason?
    /// `testing` or `switching` while encryption is being turned on; otherwise absent.
    public var encryptionStage: String?
    /// Why the last attempt to turn on encryption was undone.
    public var encryptionFailure: Reason?
    /// The records that the owner of the cluster domain must add. Absent without a domain.
    public var dnsRecords: [DNSRecordView]?

    public init(
        id: String, leader: String?, term: UInt64, commitIndex: UInt64, members: [MemberView], nodes: Int,
        downAfter: String? = nil, featureLevel: Int? = nil, versions: [String: String]? = nil, overlayPort: Int? = nil,
        encryption: String? = nil
    ) {
        self.id = id
        self.leader = leader
        self.term = term
        self.commitIndex = commitIndex
        self.members = members
        self.nodes = nodes
        self.downAfter = downAfter
        self.featureLevel = featureLevel
        self.versions = versions
        self.overlayPort = overlayPort
        self.encryption = encryption
    }
}

/// `PATCH /v1/cluster`. Nil leaves it as it is.
public struct ClusterPatch: Hashable, Codable, Sendable {
    /// True starts to turn on encryption; `ClusterView.encryptionStage` shows the progress. It cannot be turned off.
    public var encrypt: Bool?
    /// From `3s` to `1h`.
    public var downAfter: String?
    /// UDP.
    public var overlayPort: Int?
    /// An empty text removes the cluster domain.
    public var domain: String?
    public var serveUi: Bool?
    public var serveDns: Bool?

    public init(downAfter: String? = nil, overlayPort: Int? = nil) {
        self.downAfter = downAfter
        self.overlayPort = overlayPort
    }
}

/// A record at the DNS provider of the cluster domain. Names have no trailing dot.
public struct DNSRecordView: Hashable, Codable, Sendable {
    public var name: String
    /// `A`, `AAAA` or `NS`.
    public var type: String
    public var value: String

    public init(name: String, type: String, value: String) {
        self.name = name
        self.type = type
        self.value = value
    }
}

/// The answer of `POST /v1/cluster/transfer-leader`.
public struct LeaderView: Hashable, Codable, Sendable {
    /// Who leads now.
    public var leader: String
    /// Who led before; the same when nothing had to change.
    public var previous: String
    public var term: UInt64

    public init(leader: String, previous: String, term: UInt64) {
        self.leader = leader
        self.previous = previous
        self.term = term
    }
}

/// A snapshot of the whole state on the disk of the node that answers.
public struct SnapshotView: Hashable, Codable, Sendable {
    public var name: String
    /// Last entry in it.
    public var index: UInt64
    public var term: UInt64
    public var bytes: Int64
    public var createdAt: Timestamp
    /// Of the file, hexadecimal.
    public var sha256: String
    /// On the node's disk.
    public var path: String
    /// Who wanted it, and with that how long it stays.
    public var kind: Kind

    public enum Kind: String, Codable, Sendable, CaseIterable {
        /// The node itself, so that its log can be cut: the newest two.
        case log
        /// The schedule: the newest seven.
        case scheduled
        /// Somebody who asked: the newest two.
        case manual
    }

    public init(
        name: String, index: UInt64, term: UInt64, bytes: Int64, createdAt: Timestamp, sha256: String, path: String,
        kind: Kind
    ) {
        self.name = name
        self.index = index
        self.term = term
        self.bytes = bytes
        self.createdAt = createdAt
        self.sha256 = sha256
        self.path = path
        self.kind = kind
    }
}
