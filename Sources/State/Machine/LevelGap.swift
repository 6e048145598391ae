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
        let old = nodes.filter { !isKnown(to: $0.version) }.map { OldNode(name: $0.name, version: $0.version) }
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
                ?? "\(node.name) has not reported its version"
        }
        let reasons = old + away.map { "`\($0)` is not responding" }
        let advice: Hint =
            if !behind.isEmpty {
                """
                upgrade those nodes to \(wanted.release) or later; the feature level rises automatically once all nodes \
                are upgraded
                """
            } else if let first = away.first {
                "start the unreachable node, or remove it: \(FixAction(.nodeRemove, [first]))"
            } else {
                "try again in a few seconds: the feature level is about to rise"
            }
        return Problem(
            isClosing ? .busy : .conflict,
            "this operation requires feature level \(wanted.rawValue), but the cluster is at "
                + "level \(present.rawValue)"
                + (reasons.isEmpty ? "" : ": \(reasons.joined(separator: ", "))"),
            advice: advice)
    }

    /// For a machine that wants to join.
    public static func refusal(ofMachineWith version: String, _ present: FeatureLevel) -> Problem {
        Problem(
            .conflict,
            "this machine runs version \(version), but the cluster is at feature level "
                + "\(present.rawValue), which requires \(present.release)",
            hint: "install \(present.release) or later on this machine, then join again")
    }
}
