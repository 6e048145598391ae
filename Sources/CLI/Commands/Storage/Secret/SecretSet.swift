// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

struct SecretSet: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Create or update a secret.",
        discussion: """
            The value comes from a file, a command, standard input or a prompt. It can be
            up to 500 KiB of any bytes and is stored exactly: the newline that `echo` adds
            is part of the secret, but the Enter key at the prompt is not. The value is
            never shown again.

            Apps that use the secret are updated immediately, one task at a time. If an app
            becomes unhealthy, it rolls back to the previous version and the command exits
            with code 8. Setting the same value again changes nothing.

            To refresh a secret from an external store, use `secret link` instead. Setting
            a value ends that link.

            Examples:
              hivemind secret set db-password
              hivemind secret set tls.key --file key.pem
              openssl rand -hex 32 | hivemind secret set session-key
              hivemind secret set db --from-command 'vault kv get -field=pw secret/db'
            """)

    @OptionGroup var secret: NameArgument
    /// To refuse it without repeating it.
    @Argument(help: .hidden) var value: [String] = []
    @Option("Read the value from a file.", valueName: "path", short: "f", completion: .file())
    var file: String?
    @Option(
        "Use the output of a shell command as the value. The command runs on this machine and must finish "
            + "within a minute.", valueName: "command")
    var fromCommand: String?

    @Flag(help: "Read lines of NAME:PASSWORD, and store them with hashed passwords for `route create --users`.")
    var hashPasswords: Bool = false
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let started = Terminal.current.elapsed()
        // Docker's way to say standard input.
        guard value.isEmpty || value == ["-"] else {
            throw CLIError.usage(
                "cannot pass a secret's value as an argument, because other users of this machine could see it",
                hint: "omit the value to be prompted for it, or use --file or standard input")
        }
        guard fromCommand == nil || file == nil && value.isEmpty else {
            throw CLIError.usage("cannot use --from-command with --file or `-`", hint: "use only one of them")
        }
        let name = try secret.required("secret"), timeout = try wait.limit()
        let (client, output) = try global.connect(scope)
        let content = SecretBytes(try read(name, output.terminal))
        do throws(Problem) { try Validation.secretData(content) } catch { throw CLIError(error) }
        // Empty input usually means that the command before the pipe failed.
        if content.bytes.isEmpty, file == nil || file == "-" {
            throw CLIError(
                .general, "the input is empty, so secret `\(name)` was not set",
                hint: "to store an empty value: hivemind secret set \(name) --file /dev/null\(output.context)")
        }
        var body: PutSecretRequest = PutSecretRequest(content)
        if hashPasswords {
            let text: String = try TextFile.text(content.bytes, name: "the passwords")
            body = PutSecretRequest(data: Secret(text), encoding: .passwords)
        }
        let answer = try await client.call(SecretAPI.put, name, body: body)
        let apps = answer.value.versions.first?.usedBy ?? []
        if answer.value.unchanged == true {
            output.note("the secret already has this value: nothing was changed")
        } else if !wait.isNotWaiting {
            let watch = NewVersionWatch(
                client: client, output: output, timeout: timeout, started: started, kind: "secret")
            for app in apps { try await watch.follow(app, answer.value.version) }
        }
        let verb: String =
            answer.value.unchanged == true ? "unchanged" : answer.status == 201 ? "created" : "updated"
        try output.report(answer, name: name, "secret `\(name)` \(verb)")
        if let app = apps.first { return output.next("app info \(app)") }
        if let route = await route(with: answer.value, client) { return output.next("route check \(route)") }
        output.next("app update APP --secret \(name)", "secret info \(name)")
    }

    /// A domain whose certificate or users it has: that takes it by itself.
    private func route(with secret: SecretView, _ client: Client) async -> WebAddress? {
        do {
            let routes = try await client.call(RouteAPI.list)
            return routes.value.items.first {
                $0.namespace == secret.namespace && [$0.spec.certificate, $0.spec.users].contains(secret.name)
            }?.address
        } catch {
            // Only for what comes next: the secret is written.
            return nil
        }
    }

    private func read(_ name: String, _ terminal: Terminal) throws -> [UInt8] {
        if let fromCommand { return try SecretSource(command: fromCommand, environment: terminal.variables()).read() }
        if file != nil || !terminal.isInputTTY {
            let file = file ?? "-"
            return try terminal.readFile(
                InputSource(argument: file), for: "a secret", bytesMax: Validation.secretBytesMax)
        }
        return Array(try terminal.promptForSecret("secret `\(name.printable)`").utf8)
    }
}
