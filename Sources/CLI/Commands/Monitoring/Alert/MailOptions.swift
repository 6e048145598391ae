// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

/// A mail server, and whom it brings messages.
struct MailOptions: ParsableArguments {
    @Option("Recipient's email address (repeatable).", valueName: "address") var to: [String] = []
    @Option("Sender's email address.", valueName: "address") var from: String?
    @Option("SMTP server (default port: 587).", valueName: "host:port") var smtp: String?
    @Option("User name for the SMTP server.", valueName: "name") var user: String?
    @Option("File with the SMTP password, or - for standard input.", valueName: "path", completion: .file())
    var passwordFile: String?
    @Flag(help: "Read the SMTP password from standard input.")
    var passwordStdin: Bool = false
    @Option(
        "SMTP encryption: starttls, tls or none, which sends mail unencrypted (default: tls on port 465, "
            + "otherwise starttls).", valueName: "kind")
    var tls: MailTarget.Encryption?

    mutating func validate() throws {
        passwordFile = try SecretFlags.path("password", file: passwordFile, stdin: passwordStdin)
    }

    func target(_ terminal: Terminal) throws -> MailTarget {
        guard let smtp, let from, !to.isEmpty else {
            throw CLIError.usage(
                "a mail target requires --to, --from and --smtp",
                hint:
                    "hivemind notify create mail ops --to ops@example.com --from hivemind@example.com --smtp smtp.example.com"
            )
        }
        guard user != nil || passwordFile == nil else { throw CLIError.usage("an SMTP password requires --user NAME") }
        let secret = try user.map { try password(of: $0, at: smtp, terminal) }
        return try checkingUsage {
            try MailTarget(server: smtp, encryption: tls, to: to, from: from, user: user, password: secret)
        }
    }

    /// - Throws: when there is an option that only mail has.
    func refuse(for kind: NotifyKind) throws {
        guard to.isEmpty, from == nil, smtp == nil, user == nil, passwordFile == nil, tls == nil else {
            throw CLIError.usage(
                "--to, --from, --smtp and the other mail options cannot be used with a \(kind.rawValue) target")
        }
    }

    private func password(of user: String, at server: String, _ terminal: Terminal) throws -> Secret {
        var text: String
        if passwordFile != nil || !terminal.isInputTTY {
            let file = passwordFile ?? "-"
            let source = InputSource(argument: file)
            text = try TextFile.text(try terminal.readSecret("password", from: source), name: source.name)
            while let last = text.last, last.isNewline { text.removeLast() }
        } else {
            text = try terminal.promptForSecret("password for \(user.printable) at \(server.printable)")
        }
        guard !text.isEmpty else { throw CLIError.usage("the password is empty", hint: "nothing was changed") }
        return Secret(text)
    }
}
