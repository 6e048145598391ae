// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Archive
internal import CommandSupport
internal import Compose
internal import Console
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Kubernetes
internal import Model
internal import ResourceAPI

/// Renders a chart with `helm template`. That command knows nothing of a release and prints no notes, so it gets a copy of the
/// chart with a few more templates: see docs/decisions/0026-helm.md.
struct ChartRenderer: Sendable {
    struct Result: Sendable {
        var chart: HelmChart
        var content: HelmContent
        /// A second rendering of the manifest, which shows the values that are random.
        var twin: String
        /// The chart calls `lookup`, which reads the previous revision.
        var usesLookup: Bool
    }

    /// Helm renders the template with the deepest path first, and those of subcharts are deep too.
    private static let firstTemplate: String = "templates/" + String(repeating: "z/", count: 24) + "hivemind.yaml"

    let key: ObjectKey
    let chart: String
    let options: ChartOptions
    let revision: Int
    let isUpgrade: Bool
    /// JSON documents with values, which the flags override.
    var defaults: Secret?
    var reused: Secret?
    /// The objects of the previous revision.
    var previous: [Value] = []
    /// The kinds of custom resources that the cluster has.
    var defined: [ResourceDefinition] = []
    /// Lists the namespace's secrets and configs, for a chart that calls `lookup`.
    var stored: @Sendable () async throws -> HelmLookup.Stored = { HelmLookup.Stored() }

    func render(_ terminal: Terminal) async throws -> Result {
        let helm: HelmProgram = try HelmProgram(terminal)
        defer { helm.clean() }
        var flags: [String] = try valueFlags(helm, terminal)
        let source: ChartSource = ChartSource(chart: chart, options: options, helm: helm, terminal: terminal)
        let root: String = try await unpack(try source.archive(), helm)
        let usesLookup: Bool = try await prepare(root, helm)

        // A chart without defaults shows how Helm merges the user's values.
        try helm.write("apiVersion: v2\nname: values\nversion: 1.0.0\n".utf8, to: "values/Chart.yaml")
        try helm.write(Self.export("values", "toJson .Values").utf8, to: "values/templates/values.yaml")
        func merge(_ flags: [String]) throws -> String {
            var output: String = try helm.run(
                ["template", key.name, "\(helm.directory)/values"] + flags, to: "read the values")
            return Self.take("values", from: &output)
        }
        var values: String = try merge(flags)
        // Values that YAML cannot hold keep their floats, as in Helm.
        if let reused, let old: Value = try? HelmYAML.read(reused.text).first {
            let integers: [String] = HelmValues.integers(of: old, in: try? HelmYAML.read(values).first)
            flags += integers.flatMap { ["--set", $0] }
            if !integers.isEmpty { values = try merge(flags) }
        }

        var arguments: [String] = ["template", key.name, "\(helm.directory)/\(root)", "--namespace=\(key.namespace)"]
        var coming: [Value] = []
        if isUpgrade {
            arguments.append("--is-upgrade")
        } else if !options.skipCrds {
            arguments.append("--include-crds")
            coming = try definitions(in: "\(helm.directory)/\(root)")
        }
        if let version = options.kubeVersion { arguments.append("--kube-version=\(version)") }
        let versions: [String] = KubeCapabilities.all(defined: defined, coming: coming) + options.apiVersions
        arguments += versions.map { "--api-versions=\($0)" }
        if let defaults { arguments += ["--values", try helm.write(defaults.text.utf8, to: "defaults.json")] }
        var manifest: String = try helm.run(arguments + flags, to: "render chart `\(chart)`")
        let twin: String = try helm.run(arguments + flags, to: "render chart `\(chart)`")
        let description: String = Self.take("chart", from: &manifest)
        let all: String = Self.take("values", from: &manifest), notes: String = Self.take("notes", from: &manifest)
        guard let found: HelmChart = try? JSON.decode(HelmChart.self, from: Data(description.utf8)) else {
            throw CLIError(.general, "cannot understand the output of helm", hint: "use Helm 3 or 4")
        }
        let content: HelmContent = HelmContent(
            manifest: Secret(manifest), values: Secret(values), allValues: Secret(all), notes: Secret(notes))
        return Result(chart: found, content: content, twin: twin, usesLookup: usesLookup)
    }

    private func valueFlags(_ helm: HelmProgram, _ terminal: Terminal) throws -> [String] {
        var copies: Int = 0
        // Helm runs several times, but standard input and pipes can be read only once.
        func lasting(_ path: Substring) throws -> String {
            var status: stat = stat()
            let isPipe: Bool = stat(String(path), &status) == 0 && status.st_mode & S_IFMT != S_IFREG
            guard path == "-" || isPipe || path.hasPrefix("/dev/") else { return String(path) }
            copies += 1
            let bytes: [UInt8] = try terminal.readFile(path == "-" ? .standardInput : .file(String(path)))
            return try helm.write(bytes, to: "input-\(copies)")
        }
        var flags: [String] = try reused.map { ["--values", try helm.write($0.text.utf8, to: "reused.json")] } ?? []
        for path in options.values.flatMap({ $0.split(separator: ",") }) { flags += ["--values", try lasting(path)] }
        for pairs in options.setFile {
            let parts: [String] = try pairs.split(separator: ",").map { pair in
                guard let sign = pair.firstIndex(of: "=") else { return String(pair) }
                return String(pair[...sign]) + (try lasting(pair[sign...].dropFirst()))
            }
            flags += ["--set-file", parts.joined(separator: ",")]
        }
        let settings: [(String, [String])] = [
            ("--set", options.set), ("--set-string", options.setString), ("--set-json", options.setJson),
            ("--set-literal", options.setLiteral),
        ]
        for (flag, texts) in settings { flags += texts.flatMap { [flag, $0] } }
        return flags
    }

    /// - Returns: the chart's directory, relative to the private one.
    private func unpack(_ archive: String, _ helm: HelmProgram) async throws -> String {
        let target: String = "\(helm.directory)/chart"
        try createDirectories(target)
        do {
            let pump: FilePump = try FilePump.unpacking(into: target)
            try pump.write(Array(try Data(contentsOf: URL(filePath: archive))))
            try await pump.finish()
        } catch let error as ArchiveError {
            throw CLIError.usage("cannot unpack chart `\(chart)`: \(error.message)")
        }
        // Helm ignores links in an archive, and what is written next must not follow one.
        for name in try FileManager.default.subpathsOfDirectory(atPath: target) {
            var status: stat = stat()
            guard lstat("\(target)/\(name)", &status) == 0 else { continue }
            if ![S_IFREG, S_IFDIR].contains(status.st_mode & S_IFMT) { unlink("\(target)/\(name)") }
        }
        let names: [String] = try FileManager.default.contentsOfDirectory(atPath: target).sorted()
        guard let name = names.first(where: { pathExists("\(target)/\($0)/Chart.yaml") })
        else { throw CLIError.usage("chart `\(chart)` has no Chart.yaml") }
        return "chart/\(name)"
    }

    /// The documents of the `crds` directories. A file that cannot be read is reported with the manifest.
    private func definitions(in path: String) throws -> [Value] {
        try FileManager.default.subpathsOfDirectory(atPath: path).flatMap { name -> [Value] in
            guard "/\(name)".contains("/crds/"), !"/\(name)".contains("/templates/"),
                let bytes: Data = fileContents("\(path)/\(name)")
            else { return [] }
            return (try? PlainDocuments.read(Array(bytes), file: name)) ?? []
        }
    }

    /// - Returns: whether a template calls `lookup`.
    private func prepare(_ root: String, _ helm: HelmProgram) async throws -> Bool {
        var usesLookup: Bool = false
        let path: String = "\(helm.directory)/\(root)"
        // It was applied when the chart was packaged, and could hide the added templates.
        unlink("\(path)/.helmignore")
        for name in try FileManager.default.subpathsOfDirectory(atPath: path)
        where "/\(name)".contains("/templates/") {
            guard let bytes: Data = fileContents("\(path)/\(name)"),
                bytes.firstRange(of: "lookup".utf8) != nil
            else { continue }
            let rewritten: [UInt8] = HelmLookup.rewrite(Array(bytes))
            if !rewritten.elementsEqual(bytes) { usesLookup = true }
            try helm.write(rewritten, to: "\(root)/\(name)")
        }
        let others: HelmLookup.Stored = usesLookup ? try await stored() : HelmLookup.Stored()
        let first: String =
            try HelmLookup.definition(previous, others, namespace: key.namespace)
            + "{{- $_ := set .Release \"Revision\" \(revision) }}\n" + Self.export("values", "toJson .Values")
        try helm.write(first.utf8, to: "\(root)/\(Self.firstTemplate)")
        let description: String = #"dict "name" .Chart.Name "version" .Chart.Version "app_version" .Chart.AppVersion"#
        try helm.write(
            Self.export("chart", "\(description) | toJson").utf8, to: "\(root)/templates/0-hivemind-chart.yaml")
        guard pathExists("\(path)/templates/NOTES.txt") else { return usesLookup }
        try helm.write(
            Self.export("notes", #"include (print .Template.BasePath "/NOTES.txt") ."#).utf8,
            to: "\(root)/templates/0-hivemind-notes.yaml")
        return usesLookup
    }

    /// A template whose output `take` finds.
    private static func export(_ name: String, _ pipeline: String) -> String {
        "hivemind-\(name): \"{{ \(pipeline) | b64enc }}\"\n"
    }

    /// Removes the document of `export` from Helm's output, and returns its text.
    private static func take(_ name: String, from output: inout String) -> String {
        var lines: [Substring] = output.parts(between: "\n")
        guard let end: Int = lines.firstIndex(where: { $0.hasPrefix("hivemind-\(name): ") }) else { return "" }
        let encoded: String = String(lines[end].drop { $0 != "\"" }.filter { $0 != "\"" })
        lines.removeSubrange((lines[..<end].lastIndex(of: "---") ?? end)...end)
        output = lines.joined(separator: "\n")
        return String(utf8: Data(base64Encoded: encoded) ?? Data())
    }
}
