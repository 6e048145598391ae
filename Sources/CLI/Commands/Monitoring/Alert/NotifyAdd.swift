// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

struct NotifyAdd: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Send alerts to a webhook, Slack or email.",
        discussion: """
            One node sends a notification when an alert fires and when it is resolved. A
            webhook receives `{"event": "alert.began", "alert": {…}}`. A slack target
            receives a line of text, which Mattermost and others also accept. A test
            message is sent first, and the target is not added if that fails. The URL is
            stored as a secret; use - to read it from standard input.

            With --events jobs, the target is notified when a job finishes:
            `{"event": "job.failed", "job": {…}}`, `job.completed` or `job.cancelled`.

            Email is sent through your SMTP server, over TLS. The password is read from a
            terminal prompt, a file or standard input.

            Examples:
              hivemind notify create webhook https://ops.example.com/hook
              hivemind notify create webhook https://ci.example.com/hook --name ci --events jobs
              hivemind notify create slack - --name team <address.txt
              hivemind notify create mail ops --to ops@example.com --from hivemind@example.com --smtp smtp.example.com:587 --user hivemind
            """, aliases: ["add"])

    @Argument(help: "Type of target: webhook, slack or mail.")
    var kind: NotifyKind
    @Argument(help: "URL of the target, or - to read it from standard input. For mail, the name of the target.")
    var url: String
    @Option(help: "Name of the notification target (default: its type).")
    var name: String?
    @Option("Events to send: alerts, jobs or alerts,jobs (default: alerts).", valueName: "event,…")
    var events: [String] = []
    @OptionGroup(title: "Mail") var mail: MailOptions
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        let topics = try topics()
        var request: NotifyRequest
        var name = name ?? kind.rawValue
        if kind == .mail {
            name = self.name ?? url
            request = NotifyRequest(mail: try mail.target(output.terminal))
        } else {
            try mail.refuse(for: kind)
            var text = url
            if url == "-" {
                text =
                    try TextFile.text(try output.terminal.readSecret("URL", from: .standardInput), name: "the URL")
                    .split(whereSeparator: \.isWhitespace).first.map(String.init) ?? ""
            }
            request = NotifyRequest(kind: kind, url: Secret(text))
        }
        request.events = topics
        let target = try await global.client().call(NotifyAPI.put, name, body: request)
        let told = (target.value.events ?? [.alerts]).map(\.rawValue).joined(separator: " and ")
        try output.report(target, name: name, "notification target `\(name)` at \(target.value.host) added for \(told)")
        if let warning = target.value.warning { output.note("warning: \(warning.printable)") }
        output.next("alert ls", "notify rm \(name)")
    }

    /// Nil when nothing is said of it.
    private func topics() throws -> [NotifyTopic]? {
        let words = events.flatMap { $0.split(separator: ",").map(String.init) }
        guard !events.isEmpty else { return nil }
        let topics = words.compactMap { NotifyTopic(rawValue: $0) }
        guard !topics.isEmpty, topics.count == words.count else {
            throw CLIError.usage(
                "invalid --events `\(events.joined(separator: ",").printable)`",
                hint: "use alerts, jobs or alerts,jobs")
        }
        return topics
    }
}
