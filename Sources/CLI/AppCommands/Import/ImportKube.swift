// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Compose
internal import Console
internal import FoundationEssentials
internal import Kubernetes
internal import Model
internal import Projects

struct ImportKube: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kube", abstract: "Run what manifests of Kubernetes describe.",
        discussion: """
            Makes apps, jobs, schedules, configs and secrets of them, domains, autoscalers
            and network policies, and says what is done otherwise than they say. What
            cannot be done is refused before anything is written; --partly leaves it out.
            Run again, it brings them up to date. Charts and overlays are put together
            first, by `helm template` and `kubectl kustomize`.

            Examples:
              hivemind import kube shop.yaml --dry-run
              hivemind import kube manifests/
              helm template shop ./chart | hivemind import kube -
            """, aliases: ["kubernetes", "k8s"])

    @Argument(help: "YAML or JSON, a directory of such files, or - for standard input.", completion: .file())
    var files: [String] = []
    /// As people type it for kubectl.
    @Option(name: [.customShort("f"), .customLong("filename")], help: .hidden) var filename: [String] = []
    @Flag(help: "Say what would be made, and make nothing.")
    var dryRun = false
    @Flag(help: "Leave out what is refused, and make the rest.")
    var partly = false
    @Flag(name: [.customShort("a"), .long], help: "Also show routine findings; with --dry-run, every key.")
    var all = false
    @Option(help: "Which Helm hooks run. `auto` runs upgrade hooks if an app was imported before, else install hooks.")
    var hooks = KubeHookRunner.Choice.auto
    @Flag(name: [.customShort("y"), .long], help: "Do not ask before apps are replaced that were not imported.")
    var yes = false
    @OptionGroup(title: "Waiting") var wait: WaitOptions
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let terminal = Terminal.current
        let output = try global.result(namespace: scope.namespace)
        _ = try wait.deadline()
        let standard =
            scope.namespace ?? terminal.setting("HIVEMIND_NAMESPACE") ?? ObjectKey.defaultNamespace
        let plan = KubePlan(try KubeReader(terminal: terminal).read(filename + files), namespace: standard)
        if dryRun {
            try KubeText.show(plan, all: all, output)
            if !plan.refused.isEmpty, !partly { throw ExitCode(CLIExitStatus.usage.rawValue) }
            return
        }
        for line in KubeText.notes(plan, all: all) where plan.refused.isEmpty || partly { output.note(line) }
        guard plan.refused.isEmpty || partly else {
            let lines = plan.refused.prefix(20).map { String(UpCommand.text($0).dropFirst("note: ".count)) }
            let more = plan.refused.count > 20 ? "\nand \(plan.refused.count - 20) more: --dry-run shows all" : ""
            throw CLIError.usage(
                "nothing was made: \(lines.joined(separator: "\n"))\(more)",
                hint: "change it in the file, or leave it out with --partly")
        }
        for finding in plan.refused { terminal.note("left out: " + UpCommand.text(finding).dropFirst("note: ".count)) }
        guard !plan.isEmpty else {
            if plan.hasSkippedHooks, plan.refused.isEmpty {
                output.note("note: nothing was made: the files contain no object that an import runs")
                if output.format.isForPrograms { try KubeText.show(plan, all: all, output) }
                return
            }
            throw CLIError.usage("there is nothing in it to make", hint: "see why: add --dry-run --all")
        }
        let writer = KubeWriter(output: output, wait: wait) { [global, scope] namespace in
            global.client(namespace: namespace ?? scope.namespace)
        }
        try await writer.write(plan, hooks: hooks, yes: yes)
        if output.format.isForPrograms { try KubeText.show(plan, all: all, output) }
        next(plan, output)
    }

    /// Names alone stand for what is in the namespace that is asked anyway.
    private func next(_ plan: KubePlan, _ output: Output) {
        if let app = plan.apps.first, plan.apps.count == 1, app.namespace == nil {
            output.next("logs \(app.name) -f", "ps \(app.name)")
        } else if !plan.apps.isEmpty {
            output.next("ps", "app ls")
        } else if !plan.jobs.isEmpty || !plan.crons.isEmpty {
            output.next(plan.jobs.isEmpty ? "cron ls" : "job ls")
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
            throw CLIError.usage("which manifests? none is named", hint: "give a file, a directory, or -")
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
                    .notFound, "there are no manifests in `\(name)`", hint: "they end in .yaml, .yml or .json")
            }
            return try found.flatMap { try documents(.file("\(path)/\($0)")) }
        }
    }

    private func documents(_ source: InputSource) throws -> [Value] {
        let bytes = try terminal.readFile(source)
        do throws(ComposeError) { return try PlainDocuments.read(bytes, file: source.name) } catch {
            let isTemplate = String(decoding: bytes, as: UTF8.self).contains("{{")
            let isLarge = error.faults.contains { $0.code == .tooLarge }
            throw CLIError.faults(
                error,
                hint: isTemplate
                    ? "put templates together first: helm template NAME CHART | hivemind import kube -"
                    : isLarge ? "split the file, and use fewer anchors" : nil)
        }
    }
}
