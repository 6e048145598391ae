// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import AppCommands
internal import ArgumentParser
internal import CommandSupport
internal import Compose
internal import Console
internal import Deploys
internal import FeatureAPI
internal import Kubernetes
internal import Model

struct HelmInstall: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "install", abstract: "Install a chart as a new release.",
        discussion: """
            Renders the chart with `helm`, which must be in PATH, runs its hooks, and
            waits until its apps are ready. If that fails, the objects are removed again.
            """,
        examples: "helm install shop ./chart -f values.yaml",
        "helm install cache redis --repo https://charts.example.com")

    @OptionGroup var arguments: ChartArguments

    func run() async throws {
        let cluster: HelmCluster = try await arguments.cluster()
        let release: HelmRelease? = try await cluster.unlockedRelease(timeout: try arguments.wait.deadline())
        guard release?.deployed == nil else {
            throw CLIError(
                .conflict, "release `\(arguments.name)` is already installed",
                hint: "run `hivemind helm upgrade \(arguments.name) CHART\(cluster.output.context)` to change it")
        }
        try await arguments.deploy(release, cluster, reusing: .nothing)
    }
}

struct HelmUpgrade: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "upgrade", abstract: "Upgrade a release to another chart or other values.",
        discussion: """
            Deletes the objects that the chart no longer has, but never volumes. If the
            upgrade fails, the release is rolled back. Without -f or --set, the previous
            values are used again. Secrets that the chart generates keep their values.
            """,
        examples: "helm upgrade shop ./chart --reuse-values --set replicas=3",
        "helm upgrade --install shop ./chart -f values.yaml")

    @Flag("Install the release if it does not exist.", short: "i")
    var install: Bool = false
    @Flag(help: "Start from the previous values and the previous chart's defaults.")
    var reuseValues: Bool = false
    @Flag(help: "Start from the chart's defaults only.")
    var resetValues: Bool = false
    @Flag(help: "Start from the previous values and the new chart's defaults.")
    var resetThenReuseValues: Bool = false
    @Flag(help: "Let secrets that the chart generates at random get new values.")
    var regenerateSecrets: Bool = false
    @OptionGroup var arguments: ChartArguments

    func run() async throws {
        let cluster: HelmCluster = try await arguments.cluster()
        let release: HelmRelease? = try await cluster.unlockedRelease(timeout: try arguments.wait.deadline())
        guard install || release != nil && release?.status != .uninstalled else {
            throw CLIError(
                .notFound, "release `\(arguments.name)` is not installed", hint: "add --install to install it")
        }
        var reuse: ChartArguments.Reuse = resetThenReuseValues || !arguments.chartOptions.hasValues ? .values : .nothing
        if reuseValues { reuse = .valuesAndDefaults }
        if resetValues || release?.status == .uninstalled { reuse = .nothing }
        try await arguments.deploy(release, cluster, reusing: reuse, keepsSecrets: !regenerateSecrets)
    }
}

/// The arguments of install and upgrade, and the steps from a chart to a revision.
struct ChartArguments: ParsableArguments {
    enum Reuse { case nothing, values, valuesAndDefaults }

    @Argument(help: .release)
    var name: String
    @Argument(help: "Directory, archive, REPOSITORY/NAME, URL or oci:// reference of the chart.", completion: .file())
    var chart: String
    @Flag(help: "Skip unsupported parts of the chart and deploy the rest.")
    var skipUnsupported: Bool = false
    @Flag(help: "Also show differences from Kubernetes that need no action.")
    var all: Bool = false
    @OptionGroup var options: DeployOptions
    @OptionGroup(title: "Chart and values") var chartOptions: ChartOptions
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func cluster() async throws -> HelmCluster {
        _ = try wait.deadline()
        return try await HelmCluster(name, global, scope).resolved()
    }

    func deploy(_ found: HelmRelease?, _ cluster: HelmCluster, reusing reuse: Reuse, keepsSecrets: Bool = true)
        async throws
    {
        let release: HelmRelease = found ?? HelmRelease(cluster.key), terminal: Terminal = cluster.terminal
        let isUpgrade: Bool = release.deployed != nil
        // An install that was interrupted may have given its passwords to volumes already.
        let base: HelmRelease.Revision? = release.deployed ?? release.history.last
        var previous: HelmManifest?
        if let base { previous = try await HelmManifest(stored: base, cluster) }
        let renderer: ChartRenderer = ChartRenderer(
            key: cluster.key, chart: chart, options: chartOptions, revision: release.revision + 1, isUpgrade: isUpgrade,
            defaults: reuse == .valuesAndDefaults ? previous?.content.allValues : nil,
            reused: reuse == .nothing ? nil : previous?.content.values, previous: previous?.documents ?? [],
            defined: try await cluster.definitions(), stored: { try await cluster.stored(besides: release.objects) })
        let rendered = try await terminal.wait(interrupted: "interrupted; nothing was changed") {
            try await renderer.render(terminal)
        }
        var content: HelmContent = try await keepingSecrets(rendered, previous, keepsSecrets, cluster)
        // Values and the results of `lookup` can add anything to a manifest, so their author's limits stay with them.
        let isDerived: Bool = rendered.usesLookup || renderer.defaults != nil || renderer.reused?.text ?? "{}" != "{}"
        if isDerived { content.limits = previous?.content.limits }
        let target: HelmManifest = try await HelmManifest(rendered.chart, content, cluster)
        if !options.dryRun {
            try KubeText.report(
                target.plan, all: all, partly: skipUnsupported, cluster.output, refusal: "nothing was changed")
        }
        if let base, !options.dryRun, isUpgrade || isDerived {
            try await previous?.announceLimits(of: base, cluster, yes: options.yes)
        }
        try await options.deploy(
            isUpgrade ? .upgrade : .install, target, over: isUpgrade ? previous : nil, of: release, cluster,
            summary: isUpgrade ? "Upgrade complete" : "Install complete", wait: wait, showsAll: all)
        if options.dryRun, !skipUnsupported, !target.plan.refused.isEmpty {
            throw ExitCode(CLIExitStatus.usage.rawValue)
        }
    }

    /// A new random password would lock an app out of its own database.
    private func keepingSecrets(
        _ rendered: ChartRenderer.Result, _ previous: HelmManifest?, _ keeps: Bool, _ cluster: HelmCluster
    ) async throws -> HelmContent {
        var content: HelmContent = rendered.content
        let random: HelmRandomValues = HelmRandomValues(
            try HelmManifest.read(content.manifest.text), try HelmManifest.read(rendered.twin),
            previous: previous?.documents ?? [], namespace: cluster.key.namespace, keeps: keeps)
        guard random.conflicts.isEmpty else {
            throw CLIError.usage(
                "cannot keep the generated values in \(random.conflicts.map(\.text).joined(separator: ", ").printable), "
                    + "because the text around them has changed; nothing was changed",
                hint: "set them in the chart's values (`hivemind helm get manifest` shows them), or add "
                    + "--regenerate-secrets to replace all generated values")
        }
        content.manifest = Secret(random.restore(in: content.manifest.text))
        content.notes = Secret(random.restore(in: content.notes.text))
        var kept: [HelmRandomValues.Key] = random.kept, preserved: [String] = []
        let found = HelmLookup.placeholders(in: try HelmManifest.read(content.manifest.text))
        if let name: String = found.copied.min() {
            throw CLIError.usage(
                "the chart copies secret `\(name.printable)` with `lookup`, but a stored secret cannot be read; nothing "
                    + "was changed",
                hint: "pass its value in the chart's values, or let the chart refer to the Secret by its name")
        }
        preserved += found.same.sorted().map { "\(cluster.key.namespace)/\($0)" }
        // A secret that outlived its release has a value that no stored manifest knows.
        for key in random.added where keeps {
            let object: HelmObject = HelmObject(.secret, key.namespace, KubeData.name(.secret, key.secret, key.key))
            guard try await cluster.objects.exists(object) else { continue }
            kept.append(key)
            preserved.append("\(object.namespace)/\(object.name)")
        }
        if keeps, let previous, let earlier: [String] = previous.content.preserved {
            // It stays so until the manifest has another value for it.
            let files = Set(try await HelmManifest(rendered.chart, content, cluster).plan.files)
            var whole: HelmContent = previous.content
            whole.preserved = nil
            let before: KubePlan = try await HelmManifest(previous.chart, whole, cluster).plan
            let same: [HelmObject] = before.files.filter(files.contains).map { HelmInventory.object($0, before) }
            preserved += same.map { "\($0.namespace)/\($0.name)" }.filter(earlier.contains)
        }
        if previous == nil, random.added.count > kept.count {
            let plan: KubePlan = try await HelmManifest(rendered.chart, content, cluster).plan
            let mounts: [MountSpec] = plan.apps.flatMap(\.services).flatMap(\.containers).flatMap(\.mounts)
            for volume in try await cluster.client(cluster.key.namespace).call(VolumeAPI.list).value.items {
                let isMounted: Bool = mounts.contains { mount in
                    if case .volume(let name) = mount.source {
                        ReplicaVolumes.stands(name, for: volume.name)
                    } else {
                        false
                    }
                }
                guard isMounted else { continue }
                cluster.terminal.note(
                    "warning: volume `\(volume.name)` exists already, but the chart generates new secrets; if its data "
                        + "needs the earlier passwords, set them in the chart's values")
            }
        }
        content.preserved = preserved.isEmpty ? nil : Set(preserved).sorted()
        if !kept.isEmpty {
            cluster.terminal.note(
                "note: the chart generates these secrets at random, and they keep their previous values: "
                    + "\(kept.map(\.text).joined(separator: ", ").printable); upgrade with --regenerate-secrets to change them"
            )
        }
        for place in random.changed {
            cluster.terminal.note(
                "warning: \(place.printable) is random, and gets a new value; to keep it, set it in the chart's values")
        }
        return content
    }
}
