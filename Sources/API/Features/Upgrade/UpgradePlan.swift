// SPDX-License-Identifier: Apache-2.0
package import Model

/// The checks and the order of a rolling upgrade. Pure.
package enum UpgradePlan {
    package enum Step: Hashable, Sendable {
        case upgrade(node: String)
        case wait(reason: String)
        case rolledBack(node: String, reason: String)
        case stop(reason: String)
        case done
    }

    package enum Access: Hashable, Sendable {
        case free
        /// The lock's owner may have died, or its last step is still running.
        case wait
        case taken
    }

    /// Rejects a cluster that waiting would not make ready for an upgrade.
    package static func check(_ view: UpgradeView) throws(Problem) {
        if let node = view.nodes.first(where: { $0.state == "down" }) {
            throw Problem(
                .conflict, "node `\(node.name)` is down, and an upgrade needs all nodes",
                advice: "start its daemon, or remove it: \(FixAction(.nodeRemove, [node.name]))")
        }
    }

    /// Rejects a version that could not open the cluster's state.
    package static func check(version: String, against level: FeatureLevel) throws(Problem) {
        guard !level.isKnown(to: version) else { return }
        throw Problem(
            .conflict, "version \(version) is older than the cluster's feature level \(level.rawValue) allows",
            hint: "use a package of \(level.release) or later")
    }

    /// A pre-release, such as `1.2.0-rc1`, is older than its release.
    package static func isDowngrade(from current: String, to version: String) -> Bool {
        func rank(_ text: String) -> [Int] {
            let release: Substring = text.prefix { $0 == "." || $0.isNumber }
            let isFinal: Bool = !text.contains { $0 == "-" || $0 == "~" }
            return release.split(separator: ".").map { Int($0) ?? 0 } + [isFinal ? 1 : 0]
        }
        return rank(version).lexicographicallyPrecedes(rank(current))
    }

    /// Whether a new upgrade may lock the nodes.
    /// - Parameter earlier: a previous view. A renewal since then shows that the lock's owner is alive.
    package static func access(_ view: UpgradeView, earlier: UpgradeView?) -> Access {
        var access: Access = .free
        for node in view.nodes {
            guard let report = node.report else { continue }
            if report.phase != .idle { access = .wait }
            guard let idle = report.lockIdleMilliseconds, idle < UpgradeLock.staleMilliseconds else { continue }
            let before: UpgradeReport? = earlier?.nodes.first { $0.name == node.name }?.report
            if let before, report.lockRenewals > before.lockRenewals { return .taken }
            access = .wait
        }
        return access
    }

    /// The package for a node. A node without dpkg prefers the archive.
    package static func choose(
        from packages: [UpgradePackage], for name: String, _ report: UpgradeReport
    ) throws(Problem) -> UpgradePackage {
        let fitting: [UpgradePackage] = packages.filter {
            $0.architecture ?? report.architecture == report.architecture
        }
        guard let first = fitting.first else {
            let given: String = Set(packages.compactMap(\.architecture)).sorted().joined(separator: " and ")
            throw Problem(
                .conflict, "the package is for the architecture \(given), but node `\(name)` is \(report.architecture)",
                hint: "pass a package for each architecture in the cluster")
        }
        let format: UpgradePackage.Format = report.needsDeb ? .deb : .archive
        if let preferred = fitting.first(where: { $0.format == format }) { return preferred }
        guard report.needsDeb else { return first }
        throw Problem(
            .conflict, "node `\(name)` was installed from a Debian package and cannot use an archive",
            hint: "pass the .deb file for \(report.architecture)")
    }

    /// Why no node may restart now.
    package static func obstacle(_ view: UpgradeView) -> String? {
        for node in view.nodes {
            guard let report = node.report else { return "node `\(node.name)` is not responding" }
            if report.phase != .idle { return "node `\(node.name)` is \(report.phase.rawValue)" }
        }
        if view.leader == nil { return "the cluster has no leader" }
        for node in view.nodes {
            if let fault = node.report?.fault { return "node `\(node.name)` is not healthy: \(fault)" }
            if node.state != "ready" { return "node `\(node.name)` is \(node.state)" }
        }
        return nil
    }

    /// The nodes that do not run their package yet: those without a vote first, the leader last.
    /// - Parameter targets: the checksum of each node's package.
    package static func pending(_ view: UpgradeView, targets: [String: String]) -> [String] {
        func rank(_ node: UpgradeView.Node) -> Int { node.name == view.leader ? 2 : node.isVoter ? 1 : 0 }
        let nodes: [UpgradeView.Node] = view.nodes.filter { $0.report?.installed != targets[$0.name] }
        return nodes.sorted { (rank($0), $0.name) < (rank($1), $1.name) }.map(\.name)
    }

    package static func next(_ view: UpgradeView, targets: [String: String]) -> Step {
        for node in view.nodes {
            if targets[node.name] == nil { return .stop(reason: "node `\(node.name)` joined during the upgrade") }
            if node.state == "down" { return .stop(reason: "node `\(node.name)` is down") }
        }
        if let reason = obstacle(view) { return .wait(reason: reason) }
        for node in view.nodes {
            if let failure = node.report?.failure { return .rolledBack(node: node.name, reason: failure) }
        }
        if let name = pending(view, targets: targets).first { return .upgrade(node: name) }
        let level: Int = view.nodes.compactMap { $0.report?.newestLevel }.min() ?? 0
        return view.featureLevel < level ? .wait(reason: "the feature level has not risen to \(level) yet") : .done
    }
}
