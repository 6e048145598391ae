// SPDX-License-Identifier: Apache-2.0
public import Model
public import Raft

/// A node that keeps its cluster from a feature level.
public struct OldNode: Hashable, Sendable {
    public var name: String
    /// Of its program; nil for a member of the log that has never said anything.
    public var version: String?
}

extension FeatureLevel {
    /// Nodes whose program does not know this level, by name, and members of which nothing is known. Pure.
    public func oldNodes(among nodes: [NodeRow], _ membership: Membership) -> [OldNode] {
        let old = nodes.filter { Self.known(to: $0.version) < self }.map { OldNode(name: $0.name, version: $0.version) }
        let known = Set(nodes.map(\.member))
        let silent = membership.members.filter { !known.contains($0) }.sorted().map { OldNode(name: "member \($0)") }
        return old.sorted { $0.name < $1.name } + silent
    }
}

/// Something needs a feature level the cluster does not have.
public struct LevelGap: Sendable {
    public var wanted: FeatureLevel
    public var present: FeatureLevel
    public var behind: [OldNode]
    /// Nodes that know it and do not answer now.
    public var away: [String]

    public init(_ wanted: FeatureLevel, since present: FeatureLevel, _ behind: [OldNode], away: [String] = []) {
        self.wanted = wanted
        self.present = present
        self.behind = behind
        self.away = away
    }

    /// Nothing is in the way any more: the level is about to rise.
    public var isClosing: Bool { behind.isEmpty && away.isEmpty }

    public var problem: Problem {
        let old = behind.map { node in
            node.version.map { "`\(node.name)` runs \($0)" }
                ?? worded("\(node.name) has not reported its version", was: "\(node.name) has not been heard of")
        }
        let reasons = old + away.map { worded("`\($0)` is not responding", was: "`\($0)` does not answer") }
        let hint =
            if !behind.isEmpty {
                worded(
                    "upgrade those nodes to \(wanted.release) or later; the feature level rises "
                        + "automatically once all nodes are upgraded",
                    was: "install \(wanted.release) or later there; the level rises by itself once all nodes "
                        + "have it")
            } else if let first = away.first {
                worded(
                    "start the unreachable node, or remove it: hivemind \(Spelling.nodeRemove) \(first)",
                    was: "start what is away, or remove it: hivemind node remove \(first)")
            } else {
                worded(
                    "try again in a few seconds: the feature level is about to rise",
                    was: "it rises within a second or two: try again")
            }
        return Problem(
            isClosing ? .busy : .conflict,
            worded(
                "this operation requires feature level \(wanted.rawValue), but the cluster is at "
                    + "level \(present.rawValue)",
                was: "this needs feature level \(wanted.rawValue), the cluster has \(present.rawValue)")
                + (reasons.isEmpty ? "" : ": \(reasons.joined(separator: ", "))"),
            hint: hint)
    }

    /// For a machine that wants to join.
    public static func refusal(ofMachineWith version: String, _ present: FeatureLevel) -> Problem {
        Problem(
            .conflict,
            worded(
                "this machine runs version \(version), but the cluster is at feature level "
                    + "\(present.rawValue), which requires \(present.release)",
                was: "this machine runs \(version), the cluster has feature level \(present.rawValue), "
                    + "which \(present.release) brought"),
            hint: "install \(present.release) or later on this machine, then join again")
    }
}
