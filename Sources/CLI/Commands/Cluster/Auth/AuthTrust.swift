// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model

struct AuthTrustCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "trust", abstract: "Manage the rules that let CI jobs log in without a secret.",
        subcommands: [AuthTrustSet.self, AuthTrustList.self, AuthTrustRemove.self])
}

struct AuthTrustSet: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Create or replace a trust rule for a CI system.",
        discussion: """
            A job whose OIDC token matches the issuer, the audience and all conditions gets
            a short-lived API token from `hivemind login --oidc-token-env NAME`. A rule
            needs --subject or --claim. In their patterns, * matches any text. A change
            ends the rule's current sessions.

            Example:
              hivemind auth oidc trust set shop --issuer https://token.actions.githubusercontent.com \\
                --audience hivemind-prod --claim repository=acme/shop \\
                --claim ref=refs/heads/main --role operator --namespace shop
            """)

    @Argument(help: "Name of the rule.") var name: String
    @OptionGroup var source: IssuerOptions
    @Option(help: ArgumentHelp("Required `aud` claim. Use a different one for each cluster.", valueName: "text"))
    var audience: String
    @Option("Pattern for the `sub` claim.", valueName: "pattern") var subject: String?
    @Option("Pattern for another claim. Can be repeated.", valueName: "name=pattern") var claim: [String] = []
    @Option(help: "Role of the token: viewer, operator or admin.")
    var role: String = "viewer"
    @Option("Limit the token to this namespace.", valueName: "ns") var namespace: String?
    @Option("Remove a permission: exec, secret or forward. Can be repeated.", valueName: "permission")
    var without: [String] = []
    @Option("Lifetime of the token, at most 12h (default 15m).", valueName: "duration") var ttl: String?
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output: Output = try global.result()
        var rule = TrustRule(issuer: try source.requiredIssuer(), audience: audience)
        (rule.subject, rule.namespace, rule.ttl) = (subject, namespace, ttl)
        rule.claims = claim.isEmpty ? nil : try claims()
        rule.role = try IssuerOptions.role(role)
        rule.without = try without.flatMap { $0.split(separator: ",") }.map { try Self.permission(String($0)) }
        rule.ca = try source.authorities(output.terminal)
        rule.allowHttp = source.allowHttp ? true : nil
        let answer: Answer<TrustRule> = try await global.client().call(OIDCAPI.putRule, name, body: rule)
        try output.show(answer, names: [name], as: AuthTrustList.table([answer.value]))
        output.note("a job can now log in with: hivemind login --address HOST:4483 --ca-digest HEX --oidc-token-stdin")
    }

    private func claims() throws(CLIError) -> [String: String] {
        var claims: [String: String] = [:]
        for text in claim {
            let parts: [Substring] = text.split(separator: "=", maxSplits: 1)
            guard parts.count == 2, claims.updateValue(String(parts[1]), forKey: String(parts[0])) == nil else {
                throw .usage(
                    "invalid --claim \(Validation.shown(text))", hint: "write NAME=PATTERN, once for each name")
            }
        }
        return claims
    }

    private static func permission(_ text: String) throws(CLIError) -> APIRight {
        guard let right = APIRight(rawValue: text) else {
            throw .usage("unknown permission \(Validation.shown(text))", hint: "use exec, secret or forward")
        }
        return right
    }
}

struct AuthTrustList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List trust rules.", example: "auth oidc trust ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions

    func show() async throws {
        let output: Output = try global.result()
        let list: Answer<ItemList<TrustRule>> = try await global.client().call(OIDCAPI.listRules)
        let rules: [TrustRule] = list.value.items
        try output.show(list, name: \.name, as: Self.table(rules))
    }

    static func table(_ rules: [TrustRule]) -> Table {
        Table(
            ["NAME", "ISSUER", "AUDIENCE", "ROLE", "NAMESPACE", "TTL", .wide("WITHOUT"), "CONDITIONS"], of: rules
        ) { rule -> [Cell] in
            let conditions: String = rule.conditions.map { "\($0.claim)=\($0.pattern)" }.joined(separator: ", ")
            let without: String? = rule.without?.map(\.rawValue).joined(separator: ", ")
            return [
                Cell(rule.name), Cell(rule.issuer), Cell(rule.audience), Cell(rule.role?.rawValue),
                Cell(rule.namespace ?? "all"), Cell(rule.ttl), Cell(without), Cell(conditions),
            ]
        }
    }
}

struct AuthTrustRemove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Delete trust rules and end their sessions.", example: "auth oidc trust rm shop")

    @Argument(help: "Names of the rules.") var names: [String]
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let (client, output) = try global.connect()
        try await EachOf.run(names) { name in
            try output.terminal.confirm("delete trust rule `\(name)`", yes: yes || !output.terminal.canAsk)
            let reply: APIReply = try await client.send(OIDCAPI.deleteRule, name)
            try output.report(reply, name: name, "trust rule `\(name)` deleted; its sessions have ended")
        }
        output.next("auth oidc trust ls")
    }
}
