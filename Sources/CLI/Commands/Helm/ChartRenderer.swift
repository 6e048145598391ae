// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Archive
internal import CommandSupport
internal import Compose
internal import Console
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Model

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

    func render(_ terminal: Terminal) async throws -> Result {
        let helm: HelmProgram = try HelmProgram(terminal)
        defer { helm.clean() }
        let flags: [String] = try valueFlags(helm, terminal)
        let root: String = try await unpack(try archive(helm), helm)
        let usesLookup: Bool = try prepare(root, helm)

        // A chart without defaults shows how Helm merges the user's values.
        try helm.write("apiVersion: v2\nname: values\nversion: 1.0.0\n".utf8, to: "values/Chart.yaml")
        try helm.write(Self.export("values", "toJson .Values").utf8, to: "values/templates/values.yaml")
        var merged: String = try helm.run(
            ["template", key.name, "\(helm.directory)/values"] + flags, to: "read the values")
        let values: String = Self.take("values", from: &merged)

        var arguments: [String] = ["template", key.name, "\(helm.directory)/\(root)", "--namespace=\(key.namespace)"]
        if isUpgrade {
            arguments.append("--is-upgrade")
        } else if !options.skipCrds {
            arguments.append("--include-crds")
        }
        if let version = options.kubeVersion { arguments.append("--kube-version=\(version)") }
        arguments += options.apiVersions.map { "--api-versions=\($0)" }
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

    /// - Returns: the path of the packaged chart.
    private func archive(_ helm: HelmProgram) throws -> String {
        let target: String = "\(helm.directory)/archive"
        try FileManager.default.createDirectory(atPath: target, withIntermediateDirectories: true)
        var status: stat = stat()
        let isLocal: Bool = options.repo == nil && stat(chart, &status) == 0
        if isLocal, status.st_mode & S_IFMT != S_IFDIR {
            // Helm rejects a damaged or oversized archive before it is unpacked here.
            try helm.run(["show", "chart", "--", chart], to: "read chart `\(chart)`")
            return chart
        } else if isLocal {
            let update: [String] = options.dependencyUpdate ? ["--dependency-update"] : []
            try helm.run(["package", "--destination", target] + update + ["--", chart], to: "read chart `\(chart)`")
        } else if options.repo == nil, chart.hasPrefix(".") || chart.hasPrefix("/") || !chart.contains("/") {
            throw CLIError(
                .notFound, "chart `\(chart)` not found",
                hint: "specify a directory, an archive, REPOSITORY/NAME, a URL, or a name with --repo")
        } else {
            let flags: [String?] = [
                options.repo.map { "--repo=\($0)" }, options.version.map { "--version=\($0)" },
                options.devel ? "--devel" : nil, options.plainHttp ? "--plain-http" : nil,
            ]
            try helm.run(
                ["pull", "--destination", target] + flags.compactMap { $0 } + ["--", chart],
                to: "download chart `\(chart)`")
        }
        let path: String = "\(target)/\(try FileManager.default.contentsOfDirectory(atPath: target).first ?? "")"
        if !isLocal { try helm.run(["show", "chart", path], to: "read chart `\(chart)`") }
        return path
    }

    /// - Returns: the chart's directory, relative to the private one.
    private func unpack(_ archive: String, _ helm: HelmProgram) async throws -> String {
        let target: String = "\(helm.directory)/chart"
        try FileManager.default.createDirectory(atPath: target, withIntermediateDirectories: true)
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
        guard let name = names.first(where: { FileManager.default.fileExists(atPath: "\(target)/\($0)/Chart.yaml") })
        else { throw CLIError.usage("chart `\(chart)` has no Chart.yaml") }
        return "chart/\(name)"
    }

    /// - Returns: whether a template can look up objects of the previous revision.
    private func prepare(_ root: String, _ helm: HelmProgram) throws -> Bool {
        var usesLookup: Bool = false
        let path: String = "\(helm.directory)/\(root)"
        // It was applied when the chart was packaged, and could hide the added templates.
        unlink("\(path)/.helmignore")
        for name in try FileManager.default.subpathsOfDirectory(atPath: path)
        where !previous.isEmpty && "/\(name)".contains("/templates/") {
            guard let bytes: Data = FileManager.default.contents(atPath: "\(path)/\(name)"),
                bytes.firstRange(of: "lookup".utf8) != nil
            else { continue }
            let rewritten: [UInt8] = HelmLookup.rewrite(Array(bytes))
            if !rewritten.elementsEqual(bytes) { usesLookup = true }
            try helm.write(rewritten, to: "\(root)/\(name)")
        }
        let first: String =
            try HelmLookup.definition(previous, namespace: key.namespace)
            + "{{- $_ := set .Release \"Revision\" \(revision) }}\n" + Self.export("values", "toJson .Values")
        try helm.write(first.utf8, to: "\(root)/\(Self.firstTemplate)")
        let description: String = #"dict "name" .Chart.Name "version" .Chart.Version "app_version" .Chart.AppVersion"#
        try helm.write(
            Self.export("chart", "\(description) | toJson").utf8, to: "\(root)/templates/0-hivemind-chart.yaml")
        guard FileManager.default.fileExists(atPath: "\(path)/templates/NOTES.txt") else { return usesLookup }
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
        var lines: [Substring] = output.split(separator: "\n", omittingEmptySubsequences: false)
        guard let end: Int = lines.firstIndex(where: { $0.hasPrefix("hivemind-\(name): ") }) else { return "" }
        let encoded: String = String(lines[end].drop { $0 != "\"" }.filter { $0 != "\"" })
        lines.removeSubrange((lines[..<end].lastIndex(of: "---") ?? end)...end)
        output = lines.joined(separator: "\n")
        return String(decoding: Data(base64Encoded: encoded) ?? Data(), as: UTF8.self)
    }
}
