// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

struct RouteAuthority: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "authority", abstract: "Say who makes the certificates of domains.",
        discussion: """
            Without options it shows who does. With --email, Let's Encrypt or another
            authority that speaks its protocol is asked for every domain that others can
            find, one of your own (--ca) for all; its terms count as agreed to. It must
            reach port 80 of the nodes under that domain. With --dns-hook the proof is an
            entry of the domain's name server instead, also for wildcards: the hook is sent
            {"fqdn", "value"} of a TXT record to URL/present and URL/cleanup, as lego's
            httpreq does it. All other domains have certificates of the cluster's own
            authority, which browsers believe when they are given the output of --pem.

            Some authorities require external account binding. Store their HMAC key in a
            secret, and pass --eab-kid and --eab-secret.

            What is not named stays as it is; another authority begins without the --ca
            and the binding of the one before, and another hook without its secret.

            Examples:
              hivemind route authority --email ops@example.com
              hivemind route authority --email ops@example.com --dns-hook https://dns.example.com/acme --dns-secret dns-login
              hivemind route authority --pem >hivemind.pem
            """)

    @Option(help: ArgumentHelp("Where the authority reaches you.", valueName: "address"))
    var email: String?
    @Option(help: ArgumentHelp("Directory of the authority (default that of Let's Encrypt).", valueName: "url"))
    var directory: String?
    @Option(
        help: ArgumentHelp("Who vouches for the authority's own server, PEM.", valueName: "file"), completion: .file())
    var ca: String?
    @Option(help: ArgumentHelp("Web service that changes entries of your name server.", valueName: "url"))
    var dnsHook: String?
    @Option(help: ArgumentHelp("Secret with user:password, or a token, for it.", valueName: "secret"))
    var dnsSecret: String?
    @Option(help: ArgumentHelp("Until all name servers have a change (default 10s).", valueName: "time"))
    var dnsWait: String?
    @Option(help: ArgumentHelp("Key ID for external account binding.", valueName: "id"))
    var eabKid: String?
    @Option(help: ArgumentHelp("Secret that holds its HMAC key, in base64url.", valueName: "secret"))
    var eabSecret: String?
    @Flag(help: "Remove the external account binding settings. The account stays.")
    var noEab = false
    @Flag(help: "Prove domains over http again, without the hook.")
    var noDnsHook = false
    @Flag(help: "Ask no public authority any more; certificates that are there stay.")
    var off = false
    @Flag(help: "Print the certificate of the cluster's own authority.")
    var pem = false
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption

    func run() async throws {
        let output = try global.result()
        let client = global.client()
        guard !off || !isChange else {
            throw CLIError.usage("--off takes everything away: nothing else goes with it", hint: "leave out the others")
        }
        if off { _ = try await client.send(RouteAPI.deleteAuthority) }
        var answer = try await client.call(RouteAPI.getAuthority)
        if isChange {
            let file = try ca.map { String(decoding: try output.terminal.readFile(.file($0)), as: UTF8.self) }
            answer = try await client.call(RouteAPI.putAuthority, body: try changed(answer.value.acme, authority: file))
        }
        let view = answer.value
        if pem {
            guard let text = view.localAuthority else {
                throw CLIError(
                    .notFound, "the cluster has signed nothing yet", hint: "hivemind route add DOMAIN --app NAME")
            }
            return output.terminal.write(Array("\(text)\n".utf8))
        }
        try output.show(json: answer.body, names: []) { _ in
            let asked = view.acme.map { "\($0.directory)\($0.email.map { " for \($0)" } ?? "")" }
            let binding: String = view.acme?.eabKeyId.map { "external account: \($0)\n" } ?? ""
            return "public authority: \(asked ?? "none is asked")\n"
                + (view.acme?.dnsHook.map { "domains are proved by: \($0)\n" } ?? "")
                + binding + "own authority: \(view.localAuthority == nil ? "has signed nothing yet" : "see --pem")\n"
        }
        if view.acme == nil { output.next("route authority --email YOU") } else { output.next("route ls") }
    }

    private var isChange: Bool {
        noDnsHook || noEab
            || [email, directory, ca, dnsHook, dnsSecret, dnsWait, eabKid, eabSecret].contains { $0 != nil }
    }

    /// - Parameters:
    ///   - current: nil where no authority is asked yet.
    ///   - authority: what `--ca` holds.
    private func changed(_ current: ACMESettings?, authority: String?) throws -> ACMESettings {
        guard current != nil || email != nil || directory != nil else {
            throw CLIError.usage("no public authority is asked yet: which one?", hint: "say so with --email YOU")
        }
        guard !noDnsHook || (dnsHook == nil && dnsSecret == nil && dnsWait == nil) else {
            throw CLIError.usage("--no-dns-hook takes the hook away, and another option is for it", hint: "give one")
        }
        var settings = current ?? ACMESettings()
        settings.email = email ?? settings.email
        if let directory, directory != settings.directory {
            (settings.directory, settings.authority) = (directory, nil)
            (settings.eabKeyId, settings.eabSecret) = (nil, nil)
        }
        try changeBinding(&settings)
        settings.authority = authority ?? settings.authority
        // Nobody is shown a password that is for somebody else.
        if let dnsHook, dnsHook != settings.dnsHook { (settings.dnsHook, settings.dnsSecret) = (dnsHook, nil) }
        if noDnsHook { (settings.dnsHook, settings.dnsSecret, settings.dnsWaitMilliseconds) = (nil, nil, nil) }
        guard settings.dnsHook != nil || (dnsSecret == nil && dnsWait == nil) else {
            throw CLIError.usage("--dns-secret and --dns-wait are for a hook", hint: "name it with --dns-hook URL")
        }
        settings.dnsSecret = dnsSecret ?? settings.dnsSecret
        if let dnsWait {
            settings.dnsWaitMilliseconds = Int64(try DurationParser.milliseconds(dnsWait, flag: "--dns-wait"))
        }
        return settings
    }

    private func changeBinding(_ settings: inout ACMESettings) throws {
        guard !noEab || (eabKid == nil && eabSecret == nil) else {
            throw CLIError.usage("--no-eab cannot be combined with --eab-kid or --eab-secret", hint: "give one")
        }
        settings.eabKeyId = noEab ? nil : eabKid ?? settings.eabKeyId
        settings.eabSecret = noEab ? nil : eabSecret ?? settings.eabSecret
        guard (settings.eabKeyId == nil) == (settings.eabSecret == nil) else {
            throw CLIError.usage(
                "external account binding needs both --eab-kid and --eab-secret",
                hint: "store the HMAC key first: hivemind secret set NAME")
        }
    }
}
