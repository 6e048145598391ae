// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model
internal import Parse

struct LogTargetAdd: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "create", abstract: "Forward container logs to a log server.",
        discussion: """
            Each node forwards the new log lines of its own containers, in order. After an
            outage of the target, it resumes where it stopped. The URL starts with
            syslog://, syslog+udp://, syslog+tls://, loki+http://, loki+https://,
            otlp+http:// or otlp+https://. It can contain a user name and password, and is
            stored as a secret; use - to read it from standard input.

            A test line is sent first, and the target is not added if that fails.

            With --audit, the leader sends each new audit log entry as a line of JSON.
            After a restart or a change of leader, it resumes without losing entries.
            """,
        examples: "log-target create syslog --to syslog+tls://logs.example.com",
        "log-target create loki --to loki+http://10.0.0.9:3100 --app shop --app db",
        "log-target create cloud --to otlp+https://otlp.example.com --headers-file token.txt",
        "log-target create siem --audit --to syslog+tls://siem.example.com")

    @Argument(help: "Name of the log target.")
    var name: String
    @Option(help: ArgumentHelp("URL of the log server, or - to read it from standard input.", valueName: "address"))
    var to: String
    @Option(
        name: .customLong("app"),
        help: ArgumentHelp("Forward only the logs of this app (repeatable).", valueName: "name"),
        completion: .custom(completeAppNames))
    var apps: [String] = []
    @Option(
        name: [.customShort("n"), .customLong("namespace")],
        help: ArgumentHelp("Forward only the logs of this namespace (repeatable).", valueName: "name"))
    var namespaces: [String] = []
    @Option(
        "File with HTTP headers to send, such as a token or tenant, one `Name: value` per line; - for standard "
            + "input.", valueName: "path", completion: .file())
    var headersFile: String?
    @Flag(help: "Read the headers from standard input.")
    var headersStdin: Bool = false
    @Flag(help: "Send traces of routes, API requests and deploys instead of logs (OTLP only).") var traces = false
    @Flag(help: "Send the audit log instead of container logs.") var audit: Bool = false
    @OptionGroup var global: GlobalOptions

    mutating func validate() throws {
        headersFile = try SecretFlags.path("headers", file: headersFile, stdin: headersStdin)
    }

    func run() async throws {
        let output = try global.result()
        guard to != "-" || headersFile != "-" else {
            throw CLIError.usage(
                "cannot read both the URL and the headers from standard input", hint: "put the headers in a file")
        }
        let address = to == "-" ? try lines("URL", from: "-", output.terminal).first ?? "" : to
        if to != "-", to.contains("@") {
            output.terminal.note(
                "warning: other users of this machine can see a password in command arguments; use --to -")
        }
        var request = LogTargetRequest(
            url: Secret(address),
            headers: try headersFile.map {
                try lines("headers", from: $0, output.terminal, isMultiline: true).map { Secret($0) }
            },
            apps: apps.nilIfEmpty, namespaces: namespaces.nilIfEmpty,
            traces: traces ? true : nil)
        request.audit = audit ? true : nil
        let target = try await global.client().call(LogTargetAPI.put, name, body: request)
        try output.report(
            target, name: name,
            "\(traces ? "traces" : audit ? "audit log entries" : "logs") are now sent to `\(name)` at "
                + "\(target.value.host)")
        if audit, target.value.kind == .syslogUDP {
            output.terminal.note("warning: UDP can lose entries without notice; use syslog+tls:// or syslog://")
        }
        output.next("log-target ls", "log-target rm \(name)")
    }

    /// Without those that are empty.
    private func lines(_ name: String, from path: String, _ terminal: Terminal, isMultiline: Bool = false) throws
        -> [String]
    {
        let source = InputSource(argument: path)
        let bytes = try terminal.readSecret(name, from: source, isMultiline: isMultiline)
        return try TextFile.text(bytes, name: source.name)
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
