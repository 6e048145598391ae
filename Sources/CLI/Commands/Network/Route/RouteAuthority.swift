// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

struct RouteAuthority: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "acme", abstract: "Show or set the certificate authority for domains.",
        discussion: """
            Without options, shows the current settings. With --email, the cluster requests
            a certificate for every public domain from Let's Encrypt or another ACME
            certificate authority (CA). A private ACME CA (--ca-file) is used for all
            domains. Setting a CA accepts its terms of service.

            The CA must be able to reach port 80 of the nodes through the domain. With
            --dns-hook, domains are validated with a DNS record instead, which also works
            for wildcards. The cluster sends the {"fqdn", "value"} of a TXT record to
            URL/present and URL/cleanup, like lego's httpreq provider.

            All other domains get certificates from the cluster's own CA. Browsers trust
            those after you import the output of --pem.

            Some CAs require external account binding. Store their HMAC key in a secret,
            and pass --eab-kid and --eab-secret.

            Settings that you do not specify stay unchanged, with two exceptions: a new
            --directory clears --ca-file and the account binding, and a new --dns-hook
            clears --dns-secret.
            """,
        examples: "route acme --email ops@example.com",
        "route acme --email ops@example.com --dns-hook https://dns.example.com/acme --dns-secret dns-login",
        "route acme --pem >hivemind.pem")

    @Option("Contact email address for the ACME account.", valueName: "address") var email: String?
    @Option("ACME directory URL (default: Let's Encrypt).", valueName: "url") var directory: String?
    @Option(
        name: .customLong("ca-file"),
        help: ArgumentHelp("PEM file with the CA certificate that verifies a private ACME server.", valueName: "file"),
        completion: .file())
    var ca: String?
    @Option("Webhook that creates and deletes DNS records for DNS-01 validation.", valueName: "url")
    var dnsHook: String?
    @Option("Secret that contains user:password or a token for the DNS hook.", valueName: "secret")
    var dnsSecret: String?
    @Option("Time to wait for a DNS change to propagate (default: 10s).", valueName: "time") var dnsWait: String?
    @Option("Key ID for external account binding.", valueName: "id") var eabKid: String?
    @Option("Secret that contains the HMAC key for external account binding, in base64url.", valueName: "secret")
    var eabSecret: String?
    @Flag(help: "Remove the external account binding settings, but keep the ACME account.")
    var noEab = false
    @Flag(help: "Remove the DNS hook and validate domains over HTTP.")
    var noDnsHook = false
    @Flag(help: "Stop requesting ACME certificates. Existing certificates are kept.")
    var off = false
    @Flag(help: "Print the certificate of the cluster's own CA for domains.")
    var pem = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let (client, output) = try global.connect()
        guard !off || !isChange else {
            throw CLIError.usage("cannot use --off with other settings", hint: "remove --off or the other flags")
        }
        if off { _ = try await client.send(RouteAPI.deleteAuthority) }
        let file = try ca.map { try TextFile.text(try output.terminal.readFile(.file($0)), name: $0) }
        let answer =
            isChange
            ? try await client.edit(RouteAPI.getAuthority, RouteAPI.putAuthority) {
                try changed($0?.acme, authority: file)
            }
            : try await client.call(RouteAPI.getAuthority)
        let view = answer.value
        if pem {
            guard let text = view.localAuthority else {
                throw CLIError(
                    .notFound, "the cluster's CA has not issued any domain certificate yet",
                    hint: "hivemind route create DOMAIN --app NAME")
            }
            return output.terminal.write(Array("\(text)\n".utf8))
        }
        try output.show(json: answer.body, names: []) { _ in
            let asked = view.acme.map { "\($0.directory)\($0.email.map { " for \($0)" } ?? "")" }
            let binding: String = view.acme?.eabKeyId.map { "external account: \($0)\n" } ?? ""
            return "public CA: \(asked ?? "none")\n"
                + (view.acme?.dnsHook.map { "DNS hook: \($0)\n" } ?? "")
                + binding + "cluster CA: \(view.localAuthority == nil ? "no certificates issued yet" : "see --pem")\n"
        }
        if view.acme == nil { output.next("route acme --email YOU") } else { output.next("route ls") }
    }

    private var isChange: Bool {
        noDnsHook || noEab
            || [email, directory, ca, dnsHook, dnsSecret, dnsWait, eabKid, eabSecret].contains { $0 != nil }
    }

    /// - Parameters:
    ///   - current: nil where no authority is asked yet.
    ///   - authority: what `--ca-file` holds.
    private func changed(_ current: ACMESettings?, authority: String?) throws -> ACMESettings {
        guard current != nil || email != nil || directory != nil else {
            throw CLIError.usage(
                "no ACME certificate authority is configured yet", hint: "add --email YOU to use Let's Encrypt")
        }
        guard !noDnsHook || (dnsHook == nil && dnsSecret == nil && dnsWait == nil) else {
            throw CLIError.usage(
                "cannot use --no-dns-hook with --dns-hook, --dns-secret or --dns-wait",
                hint: "remove one of the conflicting flags")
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
            throw CLIError.usage("--dns-secret and --dns-wait require a DNS hook", hint: "add --dns-hook URL")
        }
        settings.dnsSecret = dnsSecret ?? settings.dnsSecret
        if let dnsWait {
            settings.dnsWaitMilliseconds = Int64(try DurationParser.milliseconds(dnsWait, flag: "--dns-wait"))
        }
        return settings
    }

    private func changeBinding(_ settings: inout ACMESettings) throws {
        guard !noEab || (eabKid == nil && eabSecret == nil) else {
            throw CLIError.usage(
                "--no-eab cannot be combined with --eab-kid or --eab-secret",
                hint: "remove one of the conflicting flags")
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
