// SPDX-License-Identifier: Apache-2.0
public import Model

/// What was seen of the way to one node, and what that means. Pure.
public struct OverlayDiagnosis: Hashable, Sendable {
    /// Probes that were answered.
    public struct Answers: OptionSet, Hashable, Sendable {
        public let rawValue: UInt8
        public init(rawValue: UInt8) { self.rawValue = rawValue }

        /// A small packet to the node's own address.
        public static let underlay = Self(rawValue: 1 << 0)
        /// One of the link's whole MTU, not to be cut into pieces.
        public static let underlayWhole = Self(rawValue: 1 << 1)
        /// A small packet through the overlay.
        public static let overlay = Self(rawValue: 1 << 2)
        /// One of the overlay's whole MTU.
        public static let overlayWhole = Self(rawValue: 1 << 3)
        /// A datagram through the overlay whose checksum the other node found right.
        public static let checksum = Self(rawValue: 1 << 4)
        /// One without a checksum: answered where the one with a checksum is not, the checksum was wrong.
        public static let plain = Self(rawValue: 1 << 5)
    }

    public typealias Finding = PathFinding

    public var node: NodeID
    public var answers: Answers
    public var finding: Finding
    /// Nil when all is well.
    public var reason: Reason?

    /// What the probes were sent with.
    struct Conditions: Hashable, Sendable {
        var overlay: OverlayEnd
        var link: String
        /// Of that link, in bytes; of the overlay.
        var linkMTU: Int
        var mtu: Int
    }

    /// - Parameters:
    ///   - isWired: every entry that leads to the node is in the kernel.
    ///   - others: the other remote nodes.
    init(_ remote: RemoteNode, _ answers: Answers, isWired: Bool, others: [RemoteNode], _ conditions: Conditions) {
        node = remote.id
        self.answers = answers
        let name = "`\(remote.name)`"
        let twin = others.first {
            $0.id != remote.id && ($0.address == remote.address || $0.subnet.overlaps(remote.subnet))
        }
        let (at, port, link) = (remote.address, conditions.overlay.underlayPort, conditions.link)
        func because(_ finding: Finding, _ message: String, _ hint: String) -> (Finding, Reason?) {
            (finding, Reason(.networkFailed, message, hint: hint))
        }
        (finding, reason) =
            if remote.address == conditions.overlay.address {
                because(
                    .duplicateAddress, "node \(name) has the same address as this node, \(at)",
                    "on one of the nodes, run: hivemind node set-address ADDRESS")
            } else if let twin {
                because(
                    .duplicateAddress,
                    "nodes \(name) and `\(twin.name)` have the same address (\(at)) or subnet "
                        + "(\(remote.subnet))",
                    "remove the node that no longer exists, or change the address of one of the nodes with "
                        + "`hivemind node set-address`")
            } else if conditions.overlay.encryptionStage.sendsEncrypted, remote.encrypted == nil {
                because(
                    .missingRoute, "node \(name) has not published its WireGuard key, so no traffic is sent to it",
                    "run `hivemind status` on that node: its kernel may not support WireGuard")
            } else if !isWired {
                because(
                    .missingRoute, "the overlay route to node \(name) (\(remote.subnet)) is incomplete on this node",
                    "the route is restored within a minute; to find out what removes it, run: ip monitor route neigh")
            } else if answers.contains(.overlayWhole), answers.contains(.checksum) || !answers.contains(.plain) {
                // A firewall there may answer neither datagram: that says nothing about the way.
                (.healthy, nil)
            } else if answers.isDisjoint(with: [.overlay, .overlayWhole, .checksum, .plain]) {
                answers.isDisjoint(with: [.underlay, .underlayWhole])
                    ? because(
                        .unreachable, "node \(name) is not responding at \(at)",
                        "check that the node is running and that no firewall drops ICMP or UDP port \(port) between "
                            + "the two nodes")
                    : because(
                        .blockedUDP, "node \(name) responds at \(at), but not through the overlay network",
                        "allow UDP port \(port) in both directions, and check that the daemon on \(name) lists this "
                            + "node")
            } else if !answers.contains(.overlayWhole) {
                because(
                    .wrongMTU, "packets of \(conditions.mtu) bytes do not reach node \(name), but small packets do",
                    answers.contains(.underlayWhole)
                        ? "node \(name) has a smaller MTU: the overlay adapts within a minute, once all nodes run 0.5.0"
                        : "the path MTU between the two nodes is below \(conditions.linkMTU) bytes: lower the MTU of "
                            + "`\(link)` on every node, or raise it in the network between them")
            } else {
                because(
                    .brokenOffload,
                    "UDP packets through the overlay network reach node \(name) with wrong checksums",
                    "try `ethtool -K \(link) tx-udp_tnl-segmentation off tx-udp_tnl-csum-segmentation off` on both nodes"
                )
            }
    }
}
