// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Admission
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

struct ImageScanner: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "scanner", abstract: "Set up the vulnerability scanner.",
        subcommands: [ImageScannerSet.self, ImageScannerInfo.self])
}

struct ImageScannerSet: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "set", abstract: "Turn image scanning on or off, or change its settings.",
        discussion: """
            Settings that you omit keep their values, and an empty value restores the
            default. Requires the admin role. The database is one of:

              REPOSITORY   an OCI repository, such as registry.example/trivy-db:2
              volume:NAME  a volume in the namespace hivemind-scan (offline)
              /PATH        a directory of the scanner image (offline)

            An offline database is a directory with trivy.db and metadata.json, or a
            copy of Trivy's cache directory with db and java-db.
            """,
        examples: "image scanner set --every 24h", "image scanner set --image trivy:local --database volume:trivy-db",
        "image scanner set --off")

    @Option(
        "Image with `trivy` and `sh` (default: \(ScannerSettings.defaultTag), pinned by its digest).",
        valueName: "image")
    var image: String?
    @Option("Vulnerability database (default: Trivy's public repositories).", valueName: "source") var database: String?
    @Option("OCI repository of Trivy's Java index, for use with --database.", valueName: "repository")
    var javaDatabase: String?
    @Option("A scan with an older database is outdated (default: 7d).", valueName: "duration")
    var maxDatabaseAge: String?
    @Option("Scan the images in use at this interval, or `off` (default: off).", valueName: "duration")
    var every: String?
    @Option("Lowest severity that raises an alert (default: high).", valueName: "severity") var alertOn: String?
    @Option("Timeout of one scan (default: 10m).", valueName: "duration") var timeout: String?
    @Option("Memory limit of the scanner (default: 2g).", valueName: "size") var memory: String?
    @Option("Environment variable of the scanner; replaces the earlier ones.", valueName: "NAME=VALUE", short: "e")
    var env: [String] = []
    @Flag(help: "Turn scanning off and delete its results. Policies then treat every image as not scanned.")
    var off: Bool = false
    @Flag(name: .yes, help: "With --off, do not ask for confirmation.") var yes: Bool = false
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let (client, output) = try global.connect()
        if off { return try await turnOff(client, output) }
        try show(try await client.edit(ScanAPI.scanner, ScanAPI.setScanner) { try changed($0) }, output)
        output.next("image scan IMAGE")
    }

    private func changed(_ present: ScannerSettings?) throws -> ScannerSettings {
        var settings: ScannerSettings = present ?? ScannerSettings()
        let texts: [(WritableKeyPath<ScannerSettings, String?>, String?)] = [
            (\.image, image), (\.database, database), (\.javaDatabase, javaDatabase), (\.timeout, timeout),
            (\.maxDatabaseAge, maxDatabaseAge), (\.every, every == "off" ? "" : every),
        ]
        for case (let field, let text?) in texts { settings[keyPath: field] = text.isEmpty ? nil : text }
        if let alertOn {
            settings.alertOn = alertOn.isEmpty ? nil : try ScanSeverity(argument: alertOn, of: "--alert-on")
        }
        if let memory { settings.memoryBytes = memory.isEmpty ? nil : try SizeParser.bytes(memory, flag: "--memory") }
        if !env.isEmpty { settings.environment = env == [""] ? nil : env }
        return settings
    }

    private func turnOff(_ client: Client, _ output: Output) async throws {
        try refuseBesideOff([
            image, database, javaDatabase, maxDatabaseAge, every, alertOn, timeout, memory, env.first,
        ])
        try output.terminal.confirm("turn image scanning off and delete its results", yes: yes)
        let reply: APIReply = try await client.send(ScanAPI.deleteScanner)
        try output.show(json: reply.body, names: []) { _ in "image scanning is off\n" }
    }
}

struct ImageScannerInfo: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "info", abstract: "Show the scanner's settings.", example: "image scanner info")

    @OptionGroup var global: GlobalOptions

    func run() async throws { try show(try await global.client().call(ScanAPI.scanner), try global.result()) }
}

private func show(_ answer: Answer<ScannerSettings>, _ output: Output) throws {
    let settings: ScannerSettings = answer.value
    var block: Block = Block()
    block.add("image", settings.image)
    block.add("database", settings.database ?? "Trivy's public repositories")
    block.add("java database", settings.javaDatabase)
    block.add("max database age", settings.maxDatabaseAge)
    block.add("every", settings.every ?? "off")
    block.add("alert on", settings.alertOn?.rawValue)
    block.add("timeout", settings.timeout)
    block.add("memory", settings.memoryBytes.map { Format.bytes($0) })
    if let variables = settings.environment {
        block.add("environment", variables.map { $0.prefix { $0 != "=" } }.joined(separator: ", "))
    }
    try output.show(answer, names: [settings.image ?? ""], as: block)
}
