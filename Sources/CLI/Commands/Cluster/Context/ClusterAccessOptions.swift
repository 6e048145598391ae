// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

/// Where a cluster is and how it is known.
struct ClusterAccessOptions: ParsableArguments {
    @Option(
        "API address of a node, as host:4483. Repeat to add more addresses, which are tried in order.",
        valueName: "addr")
    var address: [String] = []
    @Option("Digest of the cluster's CA certificate, as printed by `auth token create`.", valueName: "hex")
    var caDigest: String?
    @Option(
        name: .customLong("ca-file"),
        help: ArgumentHelp(
            "PEM file with the cluster's CA certificate, as an alternative to --ca-digest.", valueName: "file"),
        completion: .file())
    var ca: String?
    @OptionGroup var token: TokenOptions
    @Option("Connect to a node over SSH, without a token or an open port.", valueName: "user@host[:port]")
    var ssh: String?
    @Option("Namespace of commands that specify none.", valueName: "ns") var namespace: String?
    @OptionGroup(title: "Single sign-on") var signOn: SignOnOptions

    /// Single sign-on without an address renews the session of a saved context.
    var reusesContext: Bool { signOn.isChosen && address.isEmpty && caDigest == nil && ca == nil }

    /// Asks the cluster who it is and whom it takes this token for. Nothing is stored here.
    func context(_ name: String, _ terminal: Terminal) async throws -> (context: Context, who: IdentityView) {
        if let namespace {
            do { try Validation.name(namespace, kind: "namespace") } catch {
                throw CLIError.usage(error.detail, hint: error.hint)
            }
        }
        try signOn.check(hasOther: ssh != nil || token.isGiven)
        var context: Context
        if let ssh {
            context = try sshContext(name, ssh)
        } else if reusesContext, let saved: Context = try ContextFile(terminal).read()[name],
            saved.sshDestination == nil
        {
            context = saved
        } else {
            context = try await tlsContext(name, terminal)
        }
        context.namespace = namespace ?? context.namespace
        if signOn.isChosen { context = try await signOn.logIn(context, namespace: context.namespace, terminal) }
        let client = Terminal.client(transport: terminal.remote(context), namespace: nil)
        let who: IdentityView = try await client.call(TokenAPI.whoAmI).value
        if let namespace, let own = who.namespace, own != namespace {
            throw CLIError(.permission, "the token is limited to namespace `\(own)`", hint: "omit --namespace")
        }
        return (context, who)
    }

    private func sshContext(_ name: String, _ text: String) throws(CLIError) -> Context {
        guard address.isEmpty, caDigest == nil, ca == nil, !token.isGiven else {
            throw .usage(
                "cannot use --ssh with an address, a certificate or a token",
                hint: "specify only --ssh: the SSH login grants access")
        }
        return Context(name: name, addresses: [Context.sshPrefix + (try SSHDestination(text).description)], digest: "")
    }

    private func tlsContext(_ name: String, _ terminal: Terminal) async throws -> Context {
        guard !address.isEmpty else {
            throw CLIError.usage("no cluster address specified", hint: "add --address HOST:4483 or --ssh USER@HOST")
        }
        guard address.count <= Context.addressesMax else {
            throw CLIError.usage(
                "too many addresses (\(address.count))", hint: "specify at most \(Context.addressesMax)")
        }
        let addresses = try address.map { text throws(CLIError) in try Context.address(text) }
        let digest = try wantedDigest()
        let token: APIToken? = signOn.isChosen ? nil : try readToken(terminal)
        let authority: ClusterAuthority
        if let ca {
            authority = try ClusterAuthority.read(
                try TextFile.text(try terminal.readFile(.file(ca)), name: ca), from: ca)
            if let digest, digest != authority.digest {
                throw CLIError.usage(
                    "the certificate in --ca-file does not match --ca-digest", hint: "specify only one of them")
            }
        } else {
            authority = try await ClusterAuthority.fetch(addresses, digest: digest, remote: terminal.remote) { found in
                terminal.note("the CA certificate of \(addresses[0]) has digest \(found)")
                try terminal.confirm("trust this certificate authority", yes: false, instead: "specify --ca-digest")
            }
        }
        return Context(
            name: name, addresses: addresses, token: token?.text, authority: authority.certificates,
            digest: authority.digest)
    }

    private func wantedDigest() throws(CLIError) -> String? {
        guard let text = caDigest?.lowercased() else { return nil }
        guard text.utf8.count == 64, text.allSatisfy(\.isHexDigit) else {
            throw .usage("invalid --ca-digest `\(text)`", hint: "specify 64 hexadecimal digits")
        }
        return text
    }

    private func readToken(_ terminal: Terminal) throws -> APIToken {
        let text: String
        if let given: String = try token.text(terminal) {
            text = given
        } else {
            guard terminal.isInputTTY, terminal.isErrorTTY else {
                throw CLIError.usage(
                    "no token specified, and cannot prompt for one without a terminal",
                    hint: "use --token-stdin or --token, or --sso for single sign-on")
            }
            text = try terminal.promptForSecret("token")
        }
        guard let token = APIToken(text.trimmed) else {
            throw CLIError.usage(
                text.hasPrefix(JoinToken.prefix)
                    ? "this is a join token, not an API token" : "the token is mistyped or incomplete",
                hint: "use the token printed by `hivemind auth token create`, which starts with "
                    + "`\(APIToken.prefix)`")
        }
        return token
    }
}

extension String {
    var trimmed: String {
        var rest = self[...]
        while rest.first?.isWhitespace == true { rest.removeFirst() }
        while rest.last?.isWhitespace == true { rest.removeLast() }
        return String(rest)
    }
}
