// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

struct LogTargetAdd: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add", abstract: "Send what containers write somewhere.",
        discussion: """
            Every node sends the lines of its own containers from now on, in order, and
            goes on where it stopped when the target was away. An address begins with
            syslog://, syslog+udp://, syslog+tls://, loki+http://, loki+https://,
            otlp+http:// or otlp+https://. It may have a user and password in it, and is
            kept like a secret; - reads it from standard input.

            A line is sent there first: a target that takes nothing is refused.

            Examples:
              hivemind log-target add syslog --to syslog+tls://logs.example.com
              hivemind log-target add loki --to loki+http://10.0.0.9:3100 --app shop --app db
              hivemind log-target add cloud --to otlp+https://otlp.example.com --headers token.txt
            """)

    @Argument(help: "What it is called here.")
    var name: String
    @Option(help: ArgumentHelp("Its address, or - for standard input.", valueName: "address"))
    var to: String
    @Option(
        name: .customLong("app"), help: ArgumentHelp("Only lines of this app; can be repeated.", valueName: "name"),
        completion: .custom(completeAppNames))
    var apps: [String] = []
    @Option(
        name: [.customShort("n"), .customLong("namespace")],
        help: ArgumentHelp("Only lines of this namespace; can be repeated.", valueName: "name"))
    var namespaces: [String] = []
    @Option(
        help: ArgumentHelp(
            "File with headers to send, one `Name: value` a line: tokens, tenants; - for standard input.",
            valueName: "path"),
        completion: .file())
    var headers: String?
    @Flag(help: "Send traces of the API and of deploys there, and no lines; for otlp.") var traces = false
    @OptionGroup(title: "Common") var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        guard to != "-" || headers != "-" else {
            throw CLIError.usage("both the address and the headers are to come from standard input", hint: "use a file")
        }
        let address = to == "-" ? try lines(of: "-", output.terminal).first ?? "" : to
        if to != "-", to.contains("@") {
            output.terminal.note("warning: others on this machine can see a password in a command: use --to -")
        }
        let request = LogTargetRequest(
            url: Secret(address), headers: try headers.map { try lines(of: $0, output.terminal).map { Secret($0) } },
            apps: apps.isEmpty ? nil : apps, namespaces: namespaces.isEmpty ? nil : namespaces,
            traces: traces ? true : nil)
        let target = try await global.client().call(LogTargetAPI.put, name, body: request)
        try output.show(json: target.body, names: [name]) { _ in
            "\(traces ? "traces" : "lines") are sent to `\(name)` at \(target.value.host)\n"
        }
        output.next("log-target ls", "log-target rm \(name)")
    }

    /// Without those that are empty.
    private func lines(of path: String, _ terminal: Terminal) throws -> [String] {
        let source: InputSource = path == "-" ? .standardInput : .file(path)
        return try TextFile.text(try terminal.readFile(source), name: source.name)
            .split(whereSeparator: \.isNewline).map { $0.trimmingSpaces() }.filter { !$0.isEmpty }
    }
}

extension Substring {
    fileprivate func trimmingSpaces() -> String {
        var text = drop { $0 == " " || $0 == "\t" }
        while let last = text.last, last == " " || last == "\t" { text.removeLast() }
        return String(text)
    }
}
