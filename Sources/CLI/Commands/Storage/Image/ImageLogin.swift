// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

struct ImageLogin: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "login", abstract: "Log in to a registry.",
        discussion: """
            The credentials are checked with the registry first. The cluster stores them
            encrypted and never shows them again. Every node then uses them to pull the
            images of the current namespace. With --cluster-wide, all namespaces can pull
            with the login.
            """,
        examples: "registry login -u anna", "registry login registry.example:5000 -u ci --password-stdin <token")

    @OptionGroup var argument: RegistryArgument
    @Option("User name. Use the literal <token> if the password is an identity token.", valueName: "user", short: "u")
    var username: String?
    @Flag(help: "Read the password or access token from standard input.") var passwordStdin = false
    @Option("Read the password or access token from a file.", valueName: "file", completion: .file())
    var passwordFile: String?
    /// As Docker takes it.
    @Option(name: [.customShort("p"), .long], help: .hidden) var password: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var owner: ImageOwnerOption

    mutating func validate() throws {
        passwordFile = try SecretFlags.path("password", file: passwordFile, stdin: passwordStdin)
    }

    func run() async throws {
        let registry = try argument.name()
        let output = try global.result()
        let request = try login(registry, output.terminal)
        let made = try await owner.client(global).call(RegistryAPI.put, registry, body: request)
        try output.report(
            made, name: registry,
            "\(ImageOwnerOption.text(made.value.namespace)) is logged in to \(registry) as `\(made.value.username.printable)`"
        )
        let flag: String = made.value.namespace.map { ObjectKey.flag(namespace: $0) } ?? " --cluster-wide"
        output.next("registry ls", "registry logout \(registry)\(flag)")
    }

    private func login(_ registry: String, _ terminal: Terminal) throws(CLIError) -> RegistryLoginRequest {
        var username = username ?? ""
        if username.isEmpty {
            guard terminal.canAsk, passwordFile != "-" else {
                throw .usage("no user name specified", hint: "add -u USER")
            }
            terminal.writeError(Array("user name for \(registry): ".utf8))
            username = terminal.readLine() ?? ""
        }
        var secret: String
        if let password {
            guard passwordFile == nil else {
                throw .usage("cannot use -p with --password-stdin or --password-file", hint: "use only one of them")
            }
            terminal.note(
                "warning: other users of this machine can see a password on the command line; use "
                    + "--password-stdin")
            secret = password
        } else if let source = passwordFile.map(InputSource.init(argument:)) {
            let bytes: [UInt8]
            do { bytes = try terminal.readSecret("password", from: source) } catch {
                if let error = error as? CLIError, terminal.canAsk, source == .standardInput { throw error }
                throw CLIError(.general, "cannot read the password from \(source.name): \(error)")
            }
            secret = try TextFile.text(bytes, name: source.name)
            while let last = secret.last, last.isNewline { secret.removeLast() }
        } else {
            guard terminal.isInputTTY else {
                throw .usage(
                    "no password specified, and cannot prompt for one without a terminal",
                    hint: "add --password-stdin <FILE")
            }
            secret = try terminal.promptForSecret("password or access token")
        }
        guard !username.isEmpty, !secret.isEmpty else {
            throw .usage("\(username.isEmpty ? "the user name" : "the password") is empty", hint: "nothing was changed")
        }
        return RegistryLoginRequest(username: username, password: Secret(secret))
    }
}
