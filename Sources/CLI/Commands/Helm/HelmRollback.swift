// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Deploys
internal import FeatureAPI
internal import Kubernetes
internal import Model
internal import Projects

struct HelmRollback: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "rollback", abstract: "Roll a release back to an earlier revision.",
        discussion: """
            Applies the manifest that the cluster has stored, so it needs neither the
            chart nor `helm`.
            """,
        examples: "helm rollback shop 2")

    @Argument(help: .release)
    var name: String
    @Argument(help: "Revision to return to (default: the last successful one before the latest).")
    var revision: Int?
    @OptionGroup var options: DeployOptions
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let timeout = try wait.deadline()
        let cluster: HelmCluster = try await HelmCluster(name, global, scope).resolved()
        let found = try await cluster.unlockedRelease(timeout: timeout, isDryRun: options.dryRun, yes: options.yes)
        guard let release = found else { throw CLIError(HelmRelease.unknown(name)) }
        var wanted: Int? = revision == 0 ? nil : revision
        if wanted == nil { wanted = try await interruptedTarget(of: release, cluster) ?? release.previous?.revision }
        guard let number: Int = wanted else {
            throw CLIError(
                .notFound, "release `\(name)` has no earlier successful revision",
                hint: "run `hivemind helm history \(name)\(cluster.output.context)` to see its revisions")
        }
        func load(_ revision: HelmRelease.Revision) async throws -> HelmManifest {
            let manifest: HelmManifest = try await HelmManifest(stored: revision, cluster)
            try await manifest.announceLimits(
                of: revision, cluster, isInstalled: revision.revision == release.deployed?.revision,
                yes: options.yes || options.dryRun)
            return manifest
        }
        let target: HelmManifest = try await load(try cluster.revision(number, of: release))
        guard !target.areHooksPaused || options.noHooks || !target.hasHooks(of: .rollback) else {
            throw CLIError(
                .permission,
                "revision \(number) has rollback hooks, and the access of the caller that stored it has ended; "
                    + "nothing was changed",
                hint: "add --no-hooks, or review the revision and run `\(cluster.takeOverCommand)`")
        }
        if target.content.isWhole == true, let finding = target.plan.refused.first {
            throw CLIError(
                .conflict, "cannot roll back to revision \(number); nothing was changed: \(finding.text)".printable,
                hint: "restore the missing object, or upgrade with other values")
        }
        var current: HelmManifest?
        if let deployed = release.deployed { current = deployed.revision == number ? target : try await load(deployed) }
        try await options.deploy(
            .rollback, target, over: current, of: release, cluster, summary: "Rollback to \(number)", wait: wait)
    }

    /// The revision to which a killed rollback was returning. Repeating the command must finish it, not undo it.
    private func interruptedTarget(of release: HelmRelease, _ cluster: HelmCluster) async throws -> Int? {
        guard let latest: HelmRelease.Revision = release.history.last, latest.interrupted == .rollback else {
            return nil
        }
        let manifest: String = try await cluster.content(latest.revision).manifest.text
        for earlier in release.history.reversed() where earlier.status != .failed && earlier.chart == latest.chart {
            if try await cluster.content(earlier.revision).manifest.text == manifest { return earlier.revision }
        }
        return nil
    }
}
