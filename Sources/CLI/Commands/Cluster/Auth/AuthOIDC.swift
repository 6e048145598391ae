// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import FeatureAPI
internal import Model
internal import Parse

struct AuthOIDCCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "oidc", abstract: "Set up single sign-on with OpenID Connect.",
        subcommands: [AuthOIDCSet.self, AuthOIDCShow.self, AuthTrustCommand.self])
}

/// The flags that name an OIDC issuer.
struct IssuerOptions: ParsableArguments {
    @Option("Issuer URL, as in the `iss` claim of its tokens.", valueName: "url") var issuer: String?
    @Option(
        name: .customLong("ca-file"),
        help: ArgumentHelp("CA certificate to trust for the issuer, in PEM format.", valueName: "file"),
        completion: .file())
    var ca: String?
    @Flag(help: "Accept an http:// issuer on another machine. Only for a trusted network.") var allowHttp = false

    func requiredIssuer() throws(CLIError) -> String {
        guard let issuer else { throw .usage("no issuer specified", hint: "add --issuer URL") }
        return issuer
    }

    func authorities(_ terminal: Terminal) throws -> String? {
        try ca.map { try TextFile.text(try terminal.readFile(.file($0)), name: $0) }
    }

    static func role(_ text: some StringProtocol) throws(CLIError) -> APIRole {
        guard let role = APIRole(rawValue: String(text)) else {
            throw .usage("unknown role \(Validation.shown(String(text)))", hint: "use viewer, operator or admin")
        }
        return role
    }
}

struct AuthOIDCSet: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Set the identity provider through which people log in.",
        discussion: """
            The cluster reads the provider's discovery document and keys first, and changes
            nothing if that fails. The command replaces all settings except the secret of
            the same client. A change ends the current sessions.

            At the provider, allow the device flow and the authorization code flow, with
            the redirect URI https://hivemind.DOMAIN/oidc/callback (see `cluster set
            --serve-ui`) or https://NODE:4483/oidc/callback.

            Examples:
              hivemind auth oidc set --issuer https://login.example.com --client-id hivemind \\
                --group platform=admin --group shop-team=operator:shop --group staff=viewer
              hivemind auth oidc set --off
            """)

    @OptionGroup var source: IssuerOptions
    @Option("ID of the client at the provider.", valueName: "id") var clientId: String?
    @Flag(help: "Read the client secret from standard input.") var clientSecretStdin = false
    @Option("Read the client secret from a file.", valueName: "file", completion: .file())
    var clientSecretFile: String?
    @Flag(help: "Remove the stored client secrets.") var noClientSecret = false
    @Option("ID of the client for `login --sso`, if the provider needs another one.", valueName: "id")
    var deviceClientId: String?
    @Option("File with the secret of that client.", valueName: "file", completion: .file())
    var deviceClientSecretFile: String?
    @Flag(help: "Read the secret of that client from standard input.")
    var deviceClientSecretStdin: Bool = false
    @Option(
        "Give the members of a group a role, optionally in one namespace. Can be repeated.",
        valueName: "group=role[:ns]")
    var group: [String] = []
    @Option(
        help: "Scope to request besides openid, profile and email. Can be repeated. A list with openid is complete.")
    var scope: [String] = []
    @Option("Claim with the user's name (default preferred_username, else email, name or sub).", valueName: "claim")
    var usernameClaim: String?
    @Option("Claim with the user's groups (default groups).", valueName: "claim") var groupsClaim: String?
    @Option("Lifetime of a session, at most 24h (default 8h).", valueName: "duration") var ttl: String?
    @Flag(help: "Remove the provider and end its sessions. API tokens and trust rules stay.") var off: Bool = false
    @Flag(name: .yes, help: "With --off, do not ask for confirmation.") var yes: Bool = false
    @OptionGroup var global: GlobalOptions

    mutating func validate() throws {
        clientSecretFile = try SecretFlags.path("client-secret", file: clientSecretFile, stdin: clientSecretStdin)
        deviceClientSecretFile = try SecretFlags.path(
            "device-client-secret", file: deviceClientSecretFile, stdin: deviceClientSecretStdin)
        guard clientSecretFile != "-" || deviceClientSecretFile != "-" else {
            throw ValidationError("cannot read both secrets from standard input")
        }
    }

    func run() async throws {
        let output: Output = try global.result()
        if off { return try await turnOff(output) }
        let issuer: String = try source.requiredIssuer()
        guard let clientId else { throw CLIError.usage("no client specified", hint: "add --client-id ID") }
        let mappings: [GroupMapping] = try group.map { try Self.mapping($0) }
        var provider = OIDCProvider(issuer: issuer, clientId: clientId, mappings: mappings)
        provider.clientSecret = try secret(output.terminal)
        provider.deviceClientId = deviceClientId
        if let path: String = deviceClientSecretFile {
            provider.deviceClientSecret = Secret(try output.terminal.secret("device client secret", from: path))
        } else if noClientSecret, deviceClientId != nil {
            provider.deviceClientSecret = Secret("")
        }
        provider.ca = try source.authorities(output.terminal)
        provider.allowHttp = source.allowHttp ? true : nil
        let scopes: [String] = scope.flatMap { $0.split { $0 == "," || $0 == " " } }.map { String($0) }
        provider.scopes = scopes.nilIfEmpty
        (provider.usernameClaim, provider.groupsClaim, provider.ttl) = (usernameClaim, groupsClaim, ttl)
        let answer: Answer<OIDCProvider> = try await global.client().call(OIDCAPI.put, body: provider)
        try AuthOIDCShow.show(answer, output)
        output.note("people can now log in with: hivemind login --sso --address HOST:4483")
    }

    private func turnOff(_ output: Output) async throws {
        let settings: [String?] = [
            source.issuer, source.ca, clientId, clientSecretFile, deviceClientId, deviceClientSecretFile, usernameClaim,
            groupsClaim, ttl, group.first, scope.first,
        ]
        guard settings.allSatisfy({ $0 == nil }), !noClientSecret, !source.allowHttp else {
            throw CLIError.usage("--off takes no other settings", hint: "remove them, or remove --off")
        }
        let client: Client = global.client()
        let before: Answer<OIDCProvider> = try await client.call(OIDCAPI.get)
        let issuer: String = before.value.issuer
        try output.terminal.confirm("remove \(issuer) and end its sessions", yes: yes || !output.terminal.canAsk)
        _ = try await client.send(OIDCAPI.delete)
        try output.report(before, name: issuer, "identity provider \(issuer) removed; its sessions have ended")
    }

    /// The name of a group may contain `=`, as those from LDAP do.
    private static func mapping(_ text: String) throws(CLIError) -> GroupMapping {
        guard let sign: String.Index = text.lastIndex(of: "=") else {
            throw .usage(
                "invalid --group \(Validation.shown(text))",
                hint: "write GROUP=ROLE or GROUP=ROLE:NAMESPACE, such as shop-team=operator:shop")
        }
        let parts: [Substring] = text[sign...].dropFirst()
            .parts(between: ":", maxSplits: 1)
        return GroupMapping(
            group: String(text[..<sign]), role: try IssuerOptions.role(parts[0]),
            namespace: parts.count == 2 ? String(parts[1]) : nil)
    }

    private func secret(_ terminal: Terminal) throws -> Secret? {
        guard let clientSecretFile else { return noClientSecret ? Secret("") : nil }
        guard !noClientSecret else {
            throw CLIError.usage(
                "cannot use both a client secret and --no-client-secret", hint: "specify only one of them")
        }
        let text: String = try terminal.secret("client secret", from: clientSecretFile)
        guard !text.isEmpty else {
            throw CLIError.usage("the client secret is empty", hint: "for a public client, omit --client-secret-stdin")
        }
        return Secret(text)
    }
}

struct AuthOIDCShow: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "info", abstract: "Show the identity provider and its group mappings.", example: "auth oidc info")

    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output: Output = try global.result()
        try Self.show(try await global.client().call(OIDCAPI.get), output)
        output.next("auth token ls", afterReading: true)
    }

    static func show(_ answer: Answer<OIDCProvider>, _ output: Output) throws {
        let provider: OIDCProvider = answer.value
        var block = Block()
        block.add("Issuer", provider.issuer)
        block.add("Client ID", provider.clientId)
        block.add("Client secret", provider.hasSecret == true ? "stored" : "none")
        if let client: String = provider.deviceClientId {
            block.add("Device client ID", client)
            block.add("Device client secret", provider.hasDeviceSecret == true ? "stored" : "none")
        }
        block.add("CA", provider.ca == nil ? "system" : "custom")
        block.add("Scopes", provider.scopes?.joined(separator: " "))
        block.add("Username claim", provider.usernameClaim ?? "preferred_username, email, name or sub")
        block.add("Groups claim", provider.groupsClaim)
        block.add("Session lifetime", provider.ttl)
        let rows: [[Cell]] = provider.mappings.map {
            [Cell($0.group), Cell($0.role.rawValue), Cell($0.namespace ?? "all")]
        }
        block.add("Groups", Table(["GROUP", "ROLE", "NAMESPACE"], rows))
        try output.show(answer, names: [provider.issuer], as: block)
    }
}
