// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import FeatureAPI
internal import Model
internal import Parse

/// The flags that get a context's token through single sign-on.
struct SignOnOptions: ParsableArguments {
    @Flag(
        name: [.customLong("sso"), .customLong("oidc")],
        help: "Log in through the cluster's identity provider, with a browser on any device.")
    var sso = false
    @Flag(help: "Exchange the OIDC token of a CI job, read from standard input.") var oidcTokenStdin = false
    @Option("Exchange the OIDC token in this file.", valueName: "file", completion: .file())
    var oidcTokenFile: String?
    @Option("Exchange the OIDC token in this environment variable.", valueName: "name") var oidcTokenEnv: String?
    @Option("Trust rule to use, if several match the OIDC token.", valueName: "name") var trustRule: String?

    private var chosenCount: Int { [sso, oidcTokenStdin, oidcTokenFile != nil, oidcTokenEnv != nil].count { $0 } }
    var isChosen: Bool { chosenCount > 0 }

    /// - Parameter hasOther: a token or an SSH destination was given.
    func check(hasOther: Bool) throws(CLIError) {
        guard chosenCount + (hasOther ? 1 : 0) <= 1 else {
            throw .usage(
                "cannot use more than one way to log in",
                hint: "specify only one of --sso, --oidc-token-stdin, --oidc-token-file, --oidc-token-env, --token, "
                    + "--token-stdin and --ssh")
        }
        guard trustRule == nil || (isChosen && !sso) else {
            throw .usage("--trust-rule needs an OIDC token", hint: "add --oidc-token-env NAME or --oidc-token-stdin")
        }
    }

    /// - Parameter context: has the cluster's addresses and CA.
    /// - Returns: the context with the token of a new session.
    func logIn(_ context: Context, namespace: String?, _ terminal: Terminal) async throws -> Context {
        var result: Context = context
        (result.token, result.nextToken) = (nil, nil)
        let client: Client = Terminal.client(transport: terminal.remote(result), namespace: nil)
        let session: APITokenView
        if sso {
            session = try await deviceFlow(client, namespace: namespace, terminal)
        } else {
            let request = TokenExchange(token: try readToken(terminal), rule: trustRule, namespace: namespace)
            session = try await client.call(OIDCAPI.exchange, body: request).value
        }
        result.token = session.token
        result.session = Context.Session(token: session.id, expiresAt: session.expiresAt, isExchanged: !sso)
        return result
    }

    private func deviceFlow(_ client: Client, namespace: String?, _ terminal: Terminal) async throws -> APITokenView {
        let login: DeviceLogin = try await client.call(OIDCAPI.startDevice).value
        terminal.note("to log in, open \(login.verificationUriComplete ?? login.verificationUri)")
        terminal.note("and \(login.verificationUriComplete == nil ? "enter" : "confirm") the code \(login.userCode)")
        let poll = DevicePoll(deviceCode: login.deviceCode, namespace: namespace)
        let end: Duration = terminal.elapsed() + .seconds(login.expiresIn)
        var (interval, failures): (Int, Int) = (login.interval, 0)
        while terminal.elapsed() < end {
            try await terminal.sleep(.seconds(interval))
            do {
                let result: LoginResult = try await client.call(OIDCAPI.pollDevice, body: poll).value
                if let session: APITokenView = result.session { return session }
                if result.state == .slowDown { interval += 5 }
                failures = 0
            } catch let error as CLIError where failures < 2 && Self.isTransient(error) {
                failures += 1
                // RFC 8628, section 3.5.
                interval += 5
                terminal.note("warning: \(error.message); trying again")
            }
        }
        throw CLIError(.timeout, "the code expired before the login was approved", hint: "run the command again")
    }

    private static func isTransient(_ error: CLIError) -> Bool {
        let codes: [Problem.Code] = [.providerUnreachable, .busy, .noLeader]
        return error.exit == .connection || codes.contains { $0.rawValue == error.code }
    }

    private func readToken(_ terminal: Terminal) throws -> Secret {
        let (text, place): (String, String)
        if let name: String = oidcTokenEnv {
            // The name is not shown: by mistake, it may be the token itself.
            (text, place) = (terminal.environment(name) ?? "", "the environment variable of --oidc-token-env")
        } else {
            let input: InputSource = oidcTokenFile.flatMap { $0 == "-" ? nil : InputSource.file($0) } ?? .standardInput
            (text, place) = (
                try TextFile.text(try terminal.readSecret("token", from: input), name: input.name), input.name
            )
        }
        guard !text.trimmed.isEmpty else {
            throw CLIError.usage(
                "no OIDC token in \(place)",
                hint: "let the job request one: `id-token: write` in GitHub Actions, `id_tokens` in GitLab CI")
        }
        return Secret(text.trimmed)
    }
}
