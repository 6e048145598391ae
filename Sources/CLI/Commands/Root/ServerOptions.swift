// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

/// `--server` and `--token`, which every verb accepts: a remote cluster without a saved context.
struct ServerOptions {
    static let names: Set<String> = ["--server", "--token", "--ca-file", "--ca", "--ca-digest"]

    private struct Untrusted: Error { var digest: String }

    private var values: [String: String]
    private let terminal: Terminal

    /// Nil if neither the flags nor the environment name a server or a token.
    /// - Parameter values: by flag, including `--context` and `--socket`.
    init?(_ values: [String: String], _ terminal: Terminal) {
        var values: [String: String] = values
        if let path = values.removeValue(forKey: "--ca") { values["--ca-file"] = path }
        self.values = values
        self.terminal = terminal
        // A flag that chooses another daemon overrides the environment.
        if values["--context"] == nil, values["--socket"] == nil, let server = terminal.setting("HIVEMIND_SERVER"),
            (values["--server"] ?? server) == server
        {
            self.values["--server"] = server
            self.values["--token"] = values["--token"] ?? terminal.setting("HIVEMIND_TOKEN")
            if values["--ca-file"] == nil {
                self.values["--ca-digest"] = values["--ca-digest"] ?? terminal.setting("HIVEMIND_CA_DIGEST")
            }
        }
        guard !Self.names.isDisjoint(with: self.values.keys) else { return nil }
    }

    /// Finds the server and verifies its certificate authority. No token is sent yet.
    func context() async throws -> Context {
        for (name, value) in values.sorted(by: { $0.key < $1.key }) where value.isEmpty {
            throw CLIError.usage("missing value for `\(name)`", hint: "check that its environment variable is set")
        }
        guard values["--socket"] == nil else {
            throw CLIError.usage("cannot use --socket with --server or --token", hint: "remove --socket")
        }
        let token: String? = values["--token"]
        if let token, APIToken(token) == nil {
            throw CLIError(
                .authentication, "the token is mistyped or incomplete",
                hint: "use the token printed by `hivemind auth token create`, which starts with `\(APIToken.prefix)`")
        }
        var context: Context
        if let server = values["--server"] {
            context = try await self.context(at: try Self.address(server))
        } else if case .context(let chosen) = try Target.chosen(socket: nil, context: values["--context"], terminal) {
            guard chosen.sshDestination == nil else {
                throw CLIError.usage(
                    "\(chosen) uses SSH, which takes no token or certificate", hint: "add --server https://HOST:4483")
            }
            context = chosen
        } else {
            // The local socket ignores tokens, so the command would run with full permissions.
            throw CLIError.usage("no remote cluster specified", hint: "add --server https://HOST:4483 or --context")
        }
        context.token = token ?? context.token
        return context
    }

    /// `host:port`. A URL has port 443 by default, and a bare host the port of the API.
    static func address(_ server: String) throws(CLIError) -> String {
        guard server.contains("://") else { return try Context.address(server) }
        guard server.lowercased().hasPrefix("https://") else {
            throw .usage("the API is served only over https", hint: "use --server https://HOST:4483")
        }
        let host: Substring = server.dropFirst("https://".count).dropLast(server.hasSuffix("/") ? 1 : 0)
        return try Context.address(host.contains(":") && !host.hasSuffix("]") ? String(host) : "\(host):443")
    }

    private func context(at address: String) async throws -> Context {
        let list: SavedContexts = try ContextFile(terminal).read()
        let named: Context? = try values["--context"].map { try list.required($0) }
        let candidates: [Context] = [list.current.flatMap { list[$0] }].compactMap { $0 } + list.contexts
        let saved: Context? = named ?? candidates.first { $0.addresses.contains(address) }
        var context: Context = Context(name: address, addresses: [address], token: saved?.token, digest: "")
        let authority: ClusterAuthority
        if let path = values["--ca-file"] {
            let text: String = try TextFile.text(try terminal.readFile(.file(path)), name: path)
            authority = try ClusterAuthority.read(text, from: path)
        } else if values["--ca-digest"] == nil, let saved, saved.authority != nil {
            (context.authority, context.digest) = (saved.authority, saved.digest)
            return context
        } else {
            let known: Set<String> = await knownDigests()
            do {
                authority = try await ClusterAuthority.fetch(
                    [address], digest: values["--ca-digest"]?.lowercased(), remote: terminal.remote
                ) { if !known.contains($0) { throw Untrusted(digest: $0) } }
            } catch let untrusted as Untrusted {
                if await hasPublicCertificate(address) {
                    context.authority = Context.systemAuthority
                    return context
                }
                terminal.note("the CA certificate of \(address) has digest \(untrusted.digest)")
                try terminal.confirm(
                    "trust this certificate authority", yes: false,
                    instead: "specify --ca-digest or HIVEMIND_CA_DIGEST, as printed by `auth token create`")
                authority = try await ClusterAuthority.fetch(
                    [address], digest: untrusted.digest, remote: terminal.remote
                ) { _ in }
            }
        }
        (context.authority, context.digest) = (authority.certificates, authority.digest)
        return context
    }

    /// The authorities of the saved contexts, and of this machine's daemon if it has one.
    private func knownDigests() async -> Set<String> {
        let socket: String = terminal.setting("HIVEMIND_SOCKET") ?? Target.defaultSocket
        let local: Client = Client(transport: terminal.connect(socket), namespace: nil)
        let own: [String] = (try? await local.call(SecurityAPI.authority, timeout: .seconds(5)).value.authorities) ?? []
        let saved: [Context] = (try? ContextFile(terminal).read().contexts) ?? []
        return Set(saved.map(\.digest) + own.compactMap { try? ClusterAuthority.read($0, from: socket).digest })
    }

    private func hasPublicCertificate(_ address: String) async -> Bool {
        let probe: Context = Context(
            name: address, addresses: [address], authority: Context.systemAuthority, digest: "")
        return (try? await Client(transport: terminal.remote(probe), namespace: nil).call(SecurityAPI.authority)) != nil
    }
}

extension ServerOptions {
    /// Removes the options from a command line.
    /// - Returns: the remaining words, and the server that the verb must use instead of its usual daemon.
    static func apply(
        to arguments: [String], verb: @autoclosure () -> (type: any ParsableCommand.Type, words: Int)?,
        _ terminal: Terminal
    ) async throws -> (arguments: [String], server: Context?) {
        let isTyped: Bool = arguments.contains { names.contains(String($0.prefix { $0 != "=" })) }
        guard isTyped || terminal.setting("HIVEMIND_SERVER") != nil, let verb = verb() else { return (arguments, nil) }
        let flags: VerbFlags = VerbFlags(verb.type)
        let verifiesServer: Bool = flags.has("--address") && flags.has("--ca-digest")
        // These verbs take the file of the global `--ca` as their own `--ca-file`.
        let arguments: [String] = arguments.map { (word: String) -> String in
            verifiesServer && word.prefix { $0 != "=" } == "--ca" ? "--ca-file" + word.dropFirst(4) : word
        }
        var (values, rest) = flags.extract(names, from: Array(arguments.dropFirst(verb.words)))
        let head: [String] = Array(arguments.prefix(verb.words))
        let own: ArraySlice<String> = rest.prefix { $0 != "--" }
        if own.first == "--help" || own.first == "-h" { return (head + rest, nil) }
        if verifiesServer {
            guard let server = values["--server"] else { return (arguments, nil) }
            // `login` and `context create` verify the server themselves, and ask about an unknown authority.
            rest += ["--address", try address(server)]
            if !own.contains(where: { $0.hasPrefix("--ca") }),
                let options = ServerOptions(["--server": server], terminal),
                let digest = try? await options.knownDigest(at: try address(server))
            {
                rest += ["--ca-digest", digest]
            }
            return (head + rest, nil)
        }
        guard flags.has("--context") else {
            // These verbs need no daemon. The others without --context change this machine, and reject the options.
            return (["plugin", "context", "completion"].contains(head[0]) ? head + rest : arguments, nil)
        }
        values.merge(flags.values(of: ["--context", "--socket"], in: rest)) { $1 }
        return (head + rest, try await ServerOptions(values, terminal)?.context())
    }

    private func knownDigest(at address: String) async throws -> String {
        let known: Set<String> = await knownDigests()
        return try await ClusterAuthority.fetch([address], digest: values["--ca-digest"], remote: terminal.remote) {
            if !known.contains($0) { throw Untrusted(digest: $0) }
        }.digest
    }
}
