// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import AppCommands
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Deploys
internal import FeatureAPI

/// The flags that install, upgrade and rollback share.
struct DeployOptions: ParsableArguments {
    @Flag(help: "Show what would be created and deleted, without changing anything.")
    var dryRun: Bool = false
    @Flag(help: "Do not run hooks.")
    var noHooks: Bool = false
    @Flag(help: "After a failure, leave the objects as they are, for debugging.")
    var noRollback: Bool = false
    @Flag(help: "Also wait for the chart's jobs to complete.")
    var waitForJobs: Bool = false
    @Flag(help: "Replace and manage objects that exist outside the release.")
    var takeOwnership: Bool = false
    @Option(help: ArgumentHelp("Number of revisions to keep, at most 25; 0 means 25.", valueName: "n"))
    var historyMax: UInt8 = 10
    @Option("Description of the revision in the history.", valueName: "text") var description: String?
    @Flag(name: .yes, help: "Do not ask before using a revision that a limited token stored.")
    var yes: Bool = false
    /// Flags of Helm that ask for what happens anyway.
    @Flag(
        name: [
            .customLong("wait"), .customLong("atomic"), .customLong("rollback-on-failure"),
            .customLong("cleanup-on-fail"), .customLong("create-namespace"), .customLong("replace"),
        ], help: .hidden)
    var implied: Int

    /// Has the daemon apply a revision, and shows the result.
    /// - Parameter current: the deployed revision.
    func deploy(
        _ action: HelmRelease.Action, _ target: HelmManifest, over current: HelmManifest?, of release: HelmRelease,
        _ cluster: HelmCluster, summary: String, wait: WaitOptions, showsAll: Bool = false
    ) async throws {
        let output = cluster.output
        var change = HelmChange(release: release, action: action, target: target, summary: description ?? summary)
        change.current = current
        change.runsHooks = !noHooks
        change.undoesFailure = !noRollback
        change.waitsForJobs = waitForJobs
        change.takesOwnership = takeOwnership
        change.historyMax = historyMax == 0 ? HelmRelease.historyMax : Int(historyMax)
        if dryRun {
            let refusal = try await HelmDeploy(change, cluster.host, wait: try wait.settings()).preview()
            try KubeText.show(target.plan, all: showsAll, output)
            if let refusal { throw refusal }
            return output.note("dry run: nothing was changed")
        }
        change.abandoned = try await HelmManifest.abandoned(by: release, cluster)
        let sender = ManifestSender(output: output, client: cluster.client)
        // Work that another caller stored must not get this user's logins.
        if target.content.limits == nil { await sender.offerLogins(for: target.plan) }
        try await sender.run(.deploy(change: change), wait: try wait.settings())
        try HelmText.show(try await cluster.release(), notes: target.content.notes, output)
        output.next("ps", "helm history \(release.name)")
    }
}
