// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import Crypto
internal import FoundationEssentials
internal import Glibc
internal import HTTPClient
internal import Model

struct PluginInstall: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "install", abstract: "Install a plugin from a file or an https URL.",
        discussion: """
            Copies a program or script to ~/.config/hivemind/plugins. A download requires
            its SHA-256 checksum. A plugin runs with your permissions and can use your
            contexts, so install only plugins that you trust.
            """,
        examples: "plugin install ./hivemind-report",
        "plugin install https://example.com/report-linux --name report --sha256 9f86…")

    private static let bytesMax: Int = 256 << 20

    @Argument(help: "Path or https URL of the program.", completion: .file()) var source: String
    @Option("Name of the command (default: from the file name).", valueName: "name") var name: String?
    @Option(
        name: [.customLong("sha256"), .customLong("checksum")],
        help: ArgumentHelp("Expected SHA-256 checksum of the program.", valueName: "hex"))
    var checksum: String?
    @Flag(help: "Replace an installed plugin with the same name.") var force: Bool = false
    @OptionGroup(title: "Common") var shown: ShowOptions

    func run() async throws {
        let output: Output = try shown.result()
        let plugins: Plugins = Plugins(output.terminal)
        let name: String = try commandName(plugins)
        let paths: [String] = plugins.installPaths(of: name)
        guard let directory = plugins.directory, let path = paths.first else {
            throw CLIError(.general, "cannot install plugins: HOME is not set", hint: "set HIVEMIND_CONFIG_DIR")
        }
        guard force || !paths.contains(where: Plugins.isFile) else {
            throw CLIError(.conflict, "plugin `\(name)` is already installed", hint: "add --force to replace it")
        }
        let program: [UInt8] = try await verifiedProgram(output.terminal)
        do {
            try FileManager.default.createDirectory(
                atPath: directory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        } catch { throw Plugins.fault("create", directory, errno) }
        try NewFile(path) { Plugins.fault("write", $1, $2) }.finish(with: program)
        guard chmod(path, 0o755) == 0 else { throw Plugins.fault("write", path, errno) }
        for other in paths.dropFirst() { unlink(other) }
        try output.show(encoding: Plugins.Plugin(name: name, path: path), names: [name]) { _ in
            "plugin `\(name)` installed as \(path)\n"
        }
        output.next(name)
    }

    private var isURL: Bool { source.contains("://") }

    private func commandName(_ plugins: Plugins) throws(CLIError) -> String {
        let file: Substring = source.prefix { !isURL || ($0 != "?" && $0 != "#") }.split(separator: "/").last ?? ""
        let name: String = plugins.name(ofFile: self.name ?? String(file.prefix { $0 != "." }))
        guard !Plugins.reserved.contains(name), !PluginLaunch.isBuiltIn(name) else {
            throw CLIError(.conflict, "`\(name)` is a built-in command", hint: "choose another name with --name")
        }
        guard Plugins.isName(name) else {
            throw .usage(
                "invalid plugin name `\(name)`", hint: "specify --name with at most 64 letters, digits, `-` and `_`")
        }
        return name
    }

    private func verifiedProgram(_ terminal: Terminal) async throws -> [UInt8] {
        let expected: String? = checksum.map { String($0.lowercased().trimmingPrefix("sha256:")) }
        guard expected.map({ Hexadecimal.bytes($0)?.count == 32 }) ?? !isURL else {
            throw CLIError.usage(
                expected == nil ? "a download requires --sha256" : "invalid --sha256",
                hint: "specify the 64 hexadecimal digits that the plugin's author publishes")
        }
        let program: [UInt8] = isURL ? try await download(terminal) : try read()
        let actual: String = Hexadecimal.text(Array(SHA256.hash(data: program)))
        guard expected ?? actual == actual else {
            throw CLIError(
                .general, "the plugin has the checksum \(actual), which differs from --sha256",
                hint: "nothing was installed; check the source and the checksum")
        }
        guard program.starts(with: "#!".utf8) || program.starts(with: "\u{7f}ELF".utf8) else {
            throw CLIError.usage(
                "the plugin is not a program or a script",
                hint: "unpack an archive first; a script must start with a line such as #!/bin/sh")
        }
        return program
    }

    private func read() throws(CLIError) -> [UInt8] {
        guard access(source, R_OK) == 0 else { throw Plugins.fault("read", source, errno) }
        guard Plugins.isFile(source), let data = try? Data(contentsOf: URL(filePath: source), options: .alwaysMapped),
            data.count <= Self.bytesMax
        else { throw .usage("\(source) is not a file of at most 256 MiB", hint: "specify the plugin's program") }
        return Array(data)
    }

    private func download(_ terminal: Terminal) async throws(CLIError) -> [UInt8] {
        guard source.hasPrefix("https://") else {
            throw .usage("plugins are downloaded only over https", hint: "use an https URL, or download the file first")
        }
        let client: HTTPClient = HTTPClient(caBundle: terminal.setting("SSL_CERT_FILE"), proxies: .environment())
        let limits: HTTPLimits = HTTPLimits(total: .seconds(600), bodyBytesMax: Self.bytesMax)
        let response: HTTPResponse
        do { response = try await client.send(HTTPRequest(url: source, limits: limits)) } catch {
            throw CLIError(
                .general, "cannot download the plugin: \(error.message)", hint: error.hint ?? "check the URL")
        }
        guard response.isSuccess else {
            throw CLIError(
                .general, "cannot download the plugin: HTTP status \(response.status)", hint: "check the URL")
        }
        return response.body
    }
}
