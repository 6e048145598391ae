// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Admission
package import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

package struct ImageScanCommand: AsyncParsableCommand {
    package init() {}

    package static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "scan", abstract: "Scan an image for known vulnerabilities.",
        usage: "hivemind image scan <image> [<options>]\nhivemind image scan ls [<image>]",
        discussion: """
            Runs Trivy as a job on the image that a deploy of this name would use, and
            stores the result. Set it up once with `hivemind image scanner set`. Exits
            with code 1 if --fail-on matches, the scanner fails, or the vulnerability
            database is missing or outdated.

            Examples:
              hivemind image scan nginx:1.27
              hivemind image scan app:1.2 --fail-on high --ignore-unfixed
            """, subcommands: [ImageScanList.self])

    @Argument(help: "Name of the image.") var image: String
    @Option(
        help: ArgumentHelp(
            "Fail on findings of this severity or higher: unknown, low, medium, high or critical.",
            valueName: "severity"), completion: .list(ScanSeverity.allCases.map(\.rawValue)))
    var failOn: String?
    @Flag(help: "With --fail-on, count only the findings that have a fixed version.") var ignoreUnfixed: Bool = false
    @Option("When to look up the tag in its registry (default: always).", valueName: "policy") var pull: PullPolicy?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    package func run() async throws {
        let (client, output) = try global.connect(scope)
        let lowest: ScanSeverity? = try failOn.map { try ScanSeverity(argument: $0, of: "--fail-on") }
        var progress: Progress = Progress(terminal: output.terminal)
        progress.update([("", "scanning \(image.printable)")])
        defer { progress.clear() }
        let answer: Answer<ImageScan> = try await LoginHandover(client: client, terminal: output.terminal).retrying {
            try await client.call(ScanAPI.scan, body: ScanRequest(image: image, pull: pull), timeout: .seconds(1_830))
        } clearing: {
            progress.clear()
        }
        progress.clear()
        let scan: ImageScan = answer.value
        try scan.show(json: answer.body, output)
        guard scan.status != .failed, let result = scan.result else {
            throw CLIError(.general, "cannot scan `\(scan.image)`: \(scan.error ?? "")", hint: "try again")
        }
        if scan.status == .outdated {
            let age: String = Format.age(result.databaseUpdatedAt, now: output.terminal.now()) ?? ""
            throw CLIError(
                .general, "the vulnerability database is outdated: it is \(age) old, so findings may be missing",
                hint: "update the database, or run: hivemind image scanner set --max-database-age DURATION")
        }
        guard let lowest, let found = (ignoreUnfixed ? result.fixable : result.counts).text(from: lowest) else {
            return
        }
        throw CLIError(
            .general, "image `\(scan.image)` has vulnerabilities: \(found)",
            hint: "update the packages to their fixed versions, and build the image again")
    }
}

struct ImageScanList: WatchableVerb {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "ls", abstract: "List the results of image scans.",
        discussion: """
            Also lists the images in use that have no scan. With an image or a digest,
            shows the findings of its last scan.
            """,
        examples: "image scan ls", "image scan ls nginx:1.27")

    @Argument(help: "Name or digest of an image.") var image: String?
    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let (client, output) = try global.connect(scope)
        let list: Answer<ItemList<ImageScan>> = try await client.call(ScanAPI.list, query: read.query)
        if let image {
            let found: Answer<ImageScan> = try await client.call(ScanAPI.get, try digest(of: image, list.value.items))
            return try found.value.show(json: found.body, output)
        }
        let now: Timestamp = output.terminal.now()
        let rows: [[Cell]] = list.value.items.map { scan in
            [
                Cell(scan.image), Cell(scan.digest.map { String($0.dropFirst(7).prefix(12)) }), scan.statusCell,
                Cell(scan.result?.counts.text()), .age(scan.attemptedAt, now: now),
                Cell(scan.usedBy.isEmpty ? nil : scan.usedBy.joined(separator: ", ")),
            ]
        }
        try output.show(
            list, name: \.image, as: Table(["IMAGE", "DIGEST", "STATUS", "FINDINGS", "AGE", "USED BY"], rows))
        output.next("image scan IMAGE", afterReading: true)
    }

    private func digest(of name: String, _ scans: [ImageScan]) throws -> String {
        let hex: Substring = name.split(separator: "sha256:").last ?? ""
        let path: String = name.split(separator: "/").last?.contains(":") == true ? name : name + ":latest"
        let names: [String] = [path, "docker.io/\(path)", "docker.io/library/\(path)"]
        let found: [(digest: String, at: Timestamp)] = scans.compactMap { scan in
            guard let digest = scan.digest, let time = scan.attemptedAt else { return nil }
            return names.contains(scan.image) || (hex.count >= 12 && digest.hasPrefix("sha256:\(hex)"))
                ? (digest, time) : nil
        }
        guard let newest = found.max(by: { $0.at < $1.at }) else {
            throw CLIError(
                .notFound, "no scan of `\(name)`",
                hint: "run `hivemind image scan \(name)`; a namespace sees only the images that it runs or has scanned")
        }
        return newest.digest
    }
}

extension ScanSeverity {
    init(argument: String, of flag: String) throws {
        guard let severity = ScanSeverity(rawValue: argument.lowercased()) else {
            throw CLIError.usage("invalid \(flag) `\(argument)`", hint: "use unknown, low, medium, high or critical")
        }
        self = severity
    }
}

extension ImageScan {
    fileprivate var statusCell: Cell {
        Cell(status.rawValue, status == .clean ? .good : status == .vulnerable || status == .failed ? .bad : .busy)
    }

    fileprivate func show(json: [UInt8], _ output: Output) throws {
        let now: Timestamp = output.terminal.now()
        var block = Block(fields: [("image", Cell(image)), ("digest", Cell(digest)), ("status", statusCell)])
        if let error { block.fields.append(("error", Cell(error))) }
        if let result {
            block.add("scanned", "\(Format.age(result.scannedAt, now: now) ?? "") ago")
            block.add("database", "updated \(Format.age(result.databaseUpdatedAt, now: now) ?? "") ago")
            block.add("packages", "\(result.packages)" + (result.os.map { ", \($0)" } ?? ""))
            block.add("findings", result.counts.text())
        }
        let rows: [[Cell]] = (findings ?? []).map { finding in
            [
                Cell(finding.severity.rawValue, finding.severity.rank >= ScanSeverity.high.rank ? .bad : .plain),
                Cell(finding.id), Cell(finding.packageName), Cell(finding.installedVersion),
                Cell(finding.fixedVersion), Cell(finding.title),
            ]
        }
        let table: Table = Table(["SEVERITY", "ID", "PACKAGE", "INSTALLED", "FIXED", "TITLE"], rows)
        try output.show(json: json, names: [image]) { style in
            block.rendered(style) + (rows.isEmpty ? "" : "\n" + table.rendered(style))
        }
        if rows.count == ScanFinding.countMax { output.note("note: only the \(rows.count) most severe are listed") }
        if result?.isEmpty == true { output.note("warning: the scanner recognised no packages in this image") }
    }
}
