// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import AppCommands
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Deploys
internal import FeatureAPI
internal import Kubernetes
internal import Model
internal import Parse

struct HelmUninstall: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "uninstall", abstract: "Delete a release and its objects, but keep its volumes.",
        discussion: """
            Objects with the annotation `helm.sh/resource-policy: keep` remain too. As
            with Helm, a script needs no --yes.

            Example:
              hivemind helm uninstall shop
            """, aliases: ["delete", "rm"])

    @Argument(help: .release)
    var name: String
    @Flag(help: "Keep the history, so that the release can be rolled back.")
    var keepHistory: Bool = false
    @Flag(help: "Do not run hooks.")
    var noHooks: Bool = false
    @Flag(help: "Succeed if the release does not exist.")
    var ignoreNotFound: Bool = false
    @Flag(help: "Show what would be deleted, without deleting it.")
    var dryRun: Bool = false
    @Flag(name: .yes, help: .skipPrompt) var yes: Bool = false
    /// Helm's flag for what happens anyway.
    @Flag(name: .customLong("wait"), help: .hidden) var isWaiting: Bool = false
    @Option("Time that each hook and each app may take.", valueName: "duration")
    var timeout: String = "5m"
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let wait = WaitSettings(timeoutMilliseconds: try DurationParser.milliseconds(timeout, flag: "--timeout"))
        let cluster: HelmCluster = try await HelmCluster(name, global, scope).resolved()
        let output: Output = cluster.output, terminal: Terminal = cluster.terminal
        guard
            var release = try await cluster.unlockedRelease(timeout: wait.timeout.duration, isDryRun: dryRun, yes: yes)
        else {
            guard ignoreNotFound else { throw CLIError(HelmRelease.unknown(name)) }
            return output.note("release `\(name)` is not installed")
        }
        cluster.reportReplaced(in: release)
        let revision = noHooks || release.status == .uninstalled ? nil : release.deployed ?? release.history.last
        if dryRun {
            let going: [HelmObject] = release.objects.filter { !$0.keep }
            try output.show(encoding: ["objects": going], names: going.map(\.id)) { _ in
                going.map { "would delete \(ReleaseObjects.text($0))\n" }.joined()
            }
            if let revision { await Self.announceHooks(of: revision, cluster) }
            return output.note("dry run: nothing was changed")
        }
        if terminal.canAsk { try terminal.confirm("uninstall release `\(name)`", yes: yes) }
        var manifest: HelmManifest?
        if let revision {
            manifest = try await HelmManifest(stored: revision, cluster)
            try await manifest?.announceLimits(of: revision, cluster, yes: yes)
        }
        if let paused = manifest, paused.areHooksPaused {
            if paused.hasHooks(of: .delete) {
                terminal.note(
                    "warning: the hooks are skipped, because the access of the caller that stored them has ended")
            }
            manifest = nil
        }
        var removal = HelmRemoval(cluster.key, revision: release.revision, keepHistory: keepHistory)
        removal.manifest = manifest
        removal.abandoned = try await HelmManifest.abandoned(by: release, cluster)
        try await ManifestSender(output: output, client: cluster.client).run(.uninstall(removal: removal), wait: wait)
        (release.status, release.objects) = (.uninstalled, [])
        try output.show(encoding: release, names: [name]) { _ in "release `\(name)` uninstalled\n" }
        output.next("helm list")
    }

    /// A viewer may not read the manifest, and still gets the rest of a dry run.
    private static func announceHooks(of revision: HelmRelease.Revision, _ cluster: HelmCluster) async {
        let manifest: HelmManifest
        do { manifest = try await HelmManifest(stored: revision, cluster) } catch {
            return cluster.output.note("note: cannot read the hooks of the release: \(error)")
        }
        for hook in manifest.hooks(of: .delete) {
            let action = manifest.areHooksPaused ? "would skip paused" : "would run"
            cluster.output.note("\(action) hook `\(hook.printable)`; `hivemind helm get manifest` shows it")
        }
    }
}
