// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Compose
internal import Console
package import Deploys
internal import FoundationEssentials
internal import Kubernetes
internal import Model
internal import Projects
internal import ResourceAPI

extension KubeHookRunner.Choice: ExpressibleByArgument {}

struct ImportKube: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kube", abstract: "Import and run Kubernetes manifests.",
        discussion: """
            Creates apps, jobs, schedules, configs, secrets, routes, autoscalers, network
            policies and custom resources, and reports where Hivemind behaves
            differently. If anything is unsupported, the import fails before it writes
            anything; --skip-unsupported skips the unsupported parts instead. Run it again
            to apply changes. Render charts and overlays first, with `helm template` or
            `kubectl kustomize`.

            Examples:
              hivemind import kube shop.yaml --dry-run
              hivemind import kube manifests/
              helm template shop ./chart | hivemind import kube -
            """, aliases: ["kubernetes", "k8s"])

    @Argument(help: "YAML or JSON file, a directory of such files, or - for standard input.", completion: .file())
    var files: [String] = []
    /// As people type it for kubectl.
    @Option(name: [.customShort("f"), .customLong("filename")], help: .hidden) var filename: [String] = []
    @Flag(help: "Show what would be created, without creating it.")
    var dryRun = false
    @Flag(help: "Skip unsupported parts and import the rest.")
    var skipUnsupported = false
    @Flag("Also show differences that need no action; with --dry-run, show every key.", short: "a")
    var all = false
    @Option(
        help: "Helm hooks to run. `auto` runs upgrade hooks if an app was imported before, and install hooks otherwise."
    )
    var hooks = KubeHookRunner.Choice.auto
    @Flag(
        name: .yes,
        help: "Do not ask for confirmation before replacing apps that were not imported.")
    var yes = false
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let terminal = Terminal.current
        let output = try global.result(scope)
        let settings = try wait.settings()
        let standard: String = global.client(scope).namespace ?? ObjectKey.defaultNamespace
        let documents: [Value] = try KubeReader(terminal: terminal).read(filename + files)
        let client: @Sendable (_ namespace: String?) -> Client = global.clients(standard: scope.namespace)
        let writer = KubeWriter(ManifestHost(output: output.status, client: client), wait: settings)
        var defined: [ResourceDefinition] = []
        do { defined = try await ResourceApplier.definitions(for: documents, global.client()) } catch {
            // A dry run also works without a daemon.
            guard dryRun else { throw error }
        }
        let level: FeatureLevel = await client(nil).featureLevel() ?? .newest
        var plan = KubePlan(documents, namespace: standard, defined: defined, level: level)
        if !plan.references.isEmpty {
            do {
                let existing: KubeExisting = try await KubeExisting.find(for: plan, client: client) { _, _, _ in false }
                plan = KubePlan(documents, namespace: standard, defined: defined, existing: existing, level: level)
            } catch let error as CLIError where error.exit == .permission || dryRun && error.exit == .connection {
                terminal.note("warning: the cluster's Secrets and ConfigMaps are not used: \(error.message.printable)")
            }
        }
        if dryRun {
            var refusal: CLIError?
            do { try await writer.preview(plan) } catch let error as CLIError { refusal = error }
            try KubeText.show(plan, all: all, output)
            if refusal?.exit == .connection {
                output.note("note: the cluster cannot be reached, so the files were not compared with its apps")
            } else if let refusal, plan.refused.isEmpty || skipUnsupported {
                throw refusal
            }
            if !plan.refused.isEmpty, !skipUnsupported { throw ExitCode(CLIExitStatus.usage.rawValue) }
            return
        }
        try KubeText.report(plan, all: all, partly: skipUnsupported, output, refusal: "nothing was imported")
        guard !plan.isEmpty else {
            if plan.hasSkippedHooks, plan.refused.isEmpty {
                output.note("note: nothing was imported: the files contain no object that Hivemind runs")
                if output.format.isForPrograms { try KubeText.show(plan, all: all, output) }
                return
            }
            throw CLIError.usage("the manifests contain nothing to import", hint: "add --dry-run --all to see why")
        }
        if !yes { try await confirm(plan, writer, client) }
        let sender = ManifestSender(output: output, client: client)
        await sender.offerLogins(for: plan)
        try await sender.run(.import(plan: plan, hooks: hooks), wait: settings)
        if output.format.isForPrograms { try KubeText.show(plan, all: all, output) }
        next(plan, output)
    }

    /// Asks before a network policy or an app that was not imported is replaced.
    private func confirm(_ plan: KubePlan, _ writer: KubeWriter, _ client: (String?) -> Client) async throws {
        // No question comes before a rejection.
        try await writer.check(plan)
        let policies = try await writer.ways.replacedPolicies(plan).map { "`\($0)`" }
        if !policies.isEmpty {
            try Terminal.current.confirm(
                "replace network \(policies.count == 1 ? "policy" : "policies") \(policies.joined(separator: ", ")), "
                    + "which \(policies.count == 1 ? "has" : "have") different rules", yes: false)
        }
        var strangers: [String] = []
        for app in plan.apps {
            let current = try await CurrentApp.find(app.name, client(app.namespace))
            if let current, current.services.allSatisfy({ $0.labels[OriginLabel.kubernetes] == nil }) {
                strangers.append("`\(app.name)`")
            }
        }
        guard !strangers.isEmpty else { return }
        try Terminal.current.confirm(
            "replace \(strangers.joined(separator: ", ")), which \(strangers.count == 1 ? "was" : "were") not imported",
            yes: false)
    }

    /// Names alone stand for what is in the namespace that is asked anyway.
    private func next(_ plan: KubePlan, _ output: Output) {
        if let app = plan.apps.first, plan.apps.count == 1, app.namespace == nil {
            output.next("logs \(app.name) -f", "ps \(app.name)")
        } else if !plan.apps.isEmpty {
            output.next("ps", "app ls")
        } else if !plan.jobs.isEmpty || !plan.crons.isEmpty {
            output.next(plan.jobs.isEmpty ? "cron ls" : "job ls")
        } else if !plan.definitions.isEmpty || !plan.resources.isEmpty {
            output.next("resource ls")
        } else {
            output.next("config ls", "secret ls")
        }
    }
}

/// Manifests as they are given: files, directories, standard input.
struct KubeReader: Sendable {
    let terminal: Terminal

    func read(_ names: [String]) throws -> [Value] {
        guard !names.isEmpty else {
            throw CLIError.usage(
                "no manifests were specified", hint: "specify a file, a directory, or - for standard input")
        }
        return try names.flatMap { name -> [Value] in
            if name == "-" { return try documents(.standardInput) }
            if name.hasPrefix("https://") || name.hasPrefix("http://") {
                throw CLIError.usage("`\(name)` is not a file", hint: "curl -fsSL \(name) | hivemind import kube -")
            }
            let path = terminal.absolutePath(name)
            guard LocalFiles.real.kind(path) == .directory else { return try documents(.file(name)) }
            let found = try FileManager.default.contentsOfDirectory(atPath: path).sorted().filter { file in
                [".yaml", ".yml", ".json"].contains { file.hasSuffix($0) }
            }
            guard !found.isEmpty else {
                throw CLIError(
                    .notFound, "no manifests found in `\(name)`",
                    hint: "use file names that end in .yaml, .yml or .json")
            }
            return try found.flatMap { try documents(.file("\(path)/\($0)")) }
        }
    }

    private func documents(_ source: InputSource) throws -> [Value] {
        let bytes = try terminal.readFile(source)
        do throws(ComposeError) { return try PlainDocuments.read(bytes, file: source.name) } catch {
            let isTemplate = String(utf8: bytes).contains("{{")
            let isLarge = error.faults.contains { $0.code == .tooLarge }
            throw CLIError.faults(
                error,
                hint: isTemplate
                    ? "render the templates first: helm template NAME CHART | hivemind import kube -"
                    : isLarge ? "split the file, and use fewer YAML anchors" : nil)
        }
    }
}
