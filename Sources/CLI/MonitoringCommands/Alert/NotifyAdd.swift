// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct NotifyAdd: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add", abstract: "Tell a webhook, a Slack channel or people by mail of alerts.",
        discussion: """
            Once when one begins and once when it is over, from one node. A webhook gets
            `{"event": "alert.began", "alert": {…}}`; slack is a line of text, which
            Mattermost and others take as well. It is greeted first: an address that takes
            nothing is refused. The address is kept like a secret; - reads it from standard
            input.

            With --events jobs somebody hears how jobs ended:
            `{"event": "job.failed", "job": {…}}`, `job.completed` or `job.cancelled`.

            Mail goes by a server of yours, over TLS. The password of its user is asked for
            on the terminal, or read from a file or standard input.

            Examples:
              hivemind notify add webhook https://ops.example.com/hook
              hivemind notify add webhook https://ci.example.com/hook --name ci --events jobs
              hivemind notify add slack - --name team <address.txt
              hivemind notify add mail ops --to ops@example.com --from hivemind@example.com --smtp smtp.example.com:587 --user hivemind
            """)

    @Argument(help: "webhook, slack or mail.")
    var kind: NotifyKind
    @Argument(help: "Its address, or - for standard input; of mail, what it is called here.")
    var url: String
    @Option(help: ArgumentHelp("What it is called here (default the kind).", valueName: "name"))
    var name: String?
    @Option(
        help: ArgumentHelp(
            "Of what: alerts, jobs or both, as alerts,jobs (default alerts).", valueName: "what,…"))
    var events: [String] = []
    @OptionGroup(title: "Mail") var mail: MailOptions
    @OptionGroup(title: "Common") var global: GlobalOptions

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
                    String(decoding: try output.terminal.readFile(.standardInput), as: UTF8.self)
                    .split(whereSeparator: \.isWhitespace).first.map(String.init) ?? ""
            }
            request = NotifyRequest(kind: kind, url: Secret(text))
        }
        request.events = topics
        let target = try await global.client().call(NotifyAPI.put, name, body: request)
        let told = (target.value.events ?? [.alerts]).map(\.rawValue).joined(separator: " and ")
        try output.show(json: target.body, names: [name]) { _ in
            "`\(name)` at \(target.value.host) is told of \(told)\n"
        }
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
                "nobody is told of `\(events.joined(separator: ",").printable)`",
                hint: "--events takes alerts, jobs or both, as alerts,jobs")
        }
        return topics
    }
}
