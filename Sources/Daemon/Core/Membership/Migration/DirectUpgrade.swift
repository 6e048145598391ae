// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
internal import FoundationEssentials
package import Logging
package import Model
package import Replication
package import Store

/// The upgrade from a release before the previous one. Such nodes cannot run beside this version.
///
/// A single node converts its state. In a cluster, `cluster recover` converts that of one node, and the others copy it.
package enum DirectUpgrade {
    /// How long a daemon looks for the recovered node before it exits. That node may be starting at the same time.
    static let searchTime: Duration = .seconds(15)
    /// How long the other nodes keep their tasks and their traffic after the recovery.
    static let returnMilliseconds: Int64 = 10 * 60_000

    /// Throws if the directory has an old state. A rolling upgrade could not roll back its conversion.
    package static func refuse(dataDirectory: String) throws {
        if let old = try OldNodeState(dataDirectory: dataDirectory) { throw try old.refusal() }
    }

    /// Brings an old state into a form that this version may run with. Call it before anything else opens the directory.
    /// - Throws: `DaemonError` without a change, if the node belongs to a cluster that was not recovered.
    package static func prepare(_ directory: NodeDirectory, log: Logger) async throws {
        guard let old = try OldNodeState(dataDirectory: directory.path) else { return }
        // An interrupted `cluster recover` finishes the conversion itself.
        guard try directory.plan() == nil else { return }
        if try old.isAlone() {
            try convert(old, in: directory, log: log)
        } else {
            try await rejoin(old, in: directory, log: log)
        }
    }

    private static func convert(_ old: OldNodeState, in directory: NodeDirectory, log: Logger) throws {
        try old.saveCopy(in: directory)
        let (state, rejected): (StateMachine, [Problem]) = try old.convert(applying: try old.openLog())
        try state.close()
        log.notice(
            "converted the cluster state of an old release",
            metadata: ["level": "\(old.level)", "copy": "\(directory.path)/\(OldNodeState.copyName)"])
        for problem in rejected {
            log.warning(
                "a change from just before the upgrade was rejected; repeat it if it is missing",
                metadata: ["error": "\(problem.detail)"])
        }
    }

    private static func rejoin(_ old: OldNodeState, in directory: NodeDirectory, log: Logger) async throws {
        let node: NodeFile = try NodeFile.read(directory.path)
        let clusterID: String = try await old.preview.read { try $0.meta().clusterID }
        // After a crash, the node may already have its place in the recovered cluster.
        if node.formerClusterId != clusterID || node.hasLog != false {
            guard node.joined != nil, let successor = try await findSuccessor(old, node, directory.path, log) else {
                throw try old.refusal()
            }
            try old.saveCopy(in: directory)
            try successor.follow(in: directory.path)
            try IdentityChange.finish(directory.path)
        }
        try old.discard(in: directory)
        log.notice("this node copies the converted cluster state from the recovered node")
    }

    private static func findSuccessor(
        _ old: OldNodeState, _ node: NodeFile, _ dataDirectory: String, _ log: Logger
    ) async throws -> SuccessionView? {
        log.warning(
            "the cluster state is from an old release; looking for a node on which `cluster recover` has converted it",
            metadata: ["level": "\(old.level)"])
        let file: String = ClusterFiles(dataDirectory: dataDirectory).certificates.authority
        let authorities: String = try String(contentsOfFile: file, encoding: .utf8)
        let search: SuccessorSearch = SuccessorSearch(
            clusterID: node.clusterId, own: node.id, log: log
        ) { [authorities] }
        let end: ContinuousClock.Instant = .now + searchTime
        var round: Int = 0
        while ContinuousClock.now < end {
            if let found = await search.find(from: old.preview, round: round) { return found }
            round += 1
            try await Task.sleep(for: .milliseconds(500))
        }
        return nil
    }

    // MARK: - The rest of the cluster

    /// Whether the node has not come back since the recovery, and its silence is still no failure. Its containers run.
    /// A restore marks the other nodes as suspect, so they are not awaited. Pure.
    static func isAwaited(_ node: NodeRow, _ meta: MetaRow, now: Timestamp) -> Bool {
        guard node.liveness == .ready, !meta.previousClusterID.isEmpty else { return false }
        guard !FeatureLevel.previous.isKnown(to: node.version) else { return false }
        return meta.succeededAt.milliseconds == 0 || now - meta.succeededAt < returnMilliseconds
    }

    /// An old daemon would follow the recovered cluster with its unconverted state. It sends no version.
    package static func checkReturn(of node: NodeRow, version: String?) throws(Problem) {
        guard !FeatureLevel.previous.isKnown(to: version ?? node.version) else { return }
        throw Problem(
            .conflict, "node `\(node.name)` runs \(node.version), which cannot follow the recovered cluster",
            hint: "install \(FeatureLevel.newest.release) on that node")
    }

    /// Old nodes admit a newer machine, which then could not apply their log. They record no MTU.
    static func objection(toJoining answer: PreflightAnswer) -> JoinFinding? {
        guard answer.featureLevel == nil, answer.mtu == nil else { return nil }
        return JoinFinding(
            .version, .conflict,
            "this machine runs \(BuildInfo.version), and cannot join a cluster below feature level "
                + "\(FeatureLevel.previous.rawValue)",
            hint: "upgrade the cluster first, or install its version on this machine")
    }
}
