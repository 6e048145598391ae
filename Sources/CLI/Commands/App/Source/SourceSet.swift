// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model
internal import Parse

struct SourceSet: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Deploy an app from a git repository, now and after each push.",
        discussion: """
            The cluster builds and deploys the repository's Compose file with the
            permissions of the source's owner. Another URL, or no flag, makes you the
            owner. If a commit fails, the previous release keeps running.

            Settings stay until you change them, and an empty value removes one. With
            --git, --branch and --path default to those of the last successful deploy.
            Variables are added to the project's .env, and stay until you remove them.

            Examples:
              hivemind app source set shop --git https://git.example.com/team/shop.git
              hivemind app source set shop --git git@git.example.com:team/shop.git \\
                --branch production --path deploy --credentials deploy-key
              hivemind app source set shop --env LEVEL=debug --env-rm TOKEN
              hivemind app source set shop --preview-domain preview.example.com
            """)

    @OptionGroup var app: AppNameArgument
    @Option("URL of the repository (https, http, ssh or git), or its path on the node.", valueName: "url")
    var git: String?
    @Option("Branch to deploy (default: the repository's default branch).", valueName: "name") var branch: String?
    @Option("Compose file or its directory in the repository.", valueName: "path") var path: String?
    @Option("Route a domain to a service; repeatable.", valueName: "domain[=service[:port]]") var domain: [String] = []
    @OptionGroup var route: RouteOption
    @OptionGroup var environment: EnvironmentOption
    @Option("Set a variable (NAME alone uses your shell's value); repeatable.", valueName: "name[=value]", short: "e")
    var env: [String] = []
    @Option("Set the variables of a local .env file; '' removes all variables.", valueName: "file", completion: .file())
    var envFile: String?
    @Option("Remove a variable, even if the app uses it; repeatable.", valueName: "name") var envRm: [String] = []
    @Option("Time between two polls (default: 15s).", valueName: "duration") var every: String?
    @Option("Accept webhooks that are signed with the secret of this name.", valueName: "secret")
    var webhookSecret: String?
    @Option("Name of a secret with a token, USER:PASSWORD or an SSH key.", valueName: "secret") var credentials: String?
    @Option("The server's SSH host keys (default: trust the first key).", valueName: "file", completion: .file())
    var knownHosts: String?
    @Option("PEM file with the git server's CA certificate.", valueName: "file", completion: .file())
    var caFile: String?
    @Option("Time limit for building and deploying a commit (default: 30m).", valueName: "duration")
    var deployTimeout: String?
    @Option("Memory limit of a build (default: 2g).", valueName: "size") var buildMemory: String?
    @Flag(inversion: .prefixedNo, help: "Deploy other branches as previews at APP-BRANCH below the cluster domain.")
    var previews: Bool?
    @Option("Deploy other branches as previews at BRANCH.DOMAIN.", valueName: "domain") var previewDomain: String?
    @Option("Preview only these branches, such as 'feature/*'; repeatable.", valueName: "pattern")
    var previewBranch: [String] = []
    @Option("Delete a preview this long after its last push (default: 7d).", valueName: "duration")
    var previewTtl: String?
    @Option("Give previews a copy of a secret; repeatable.", valueName: "name[=secret]")
    var previewSecret: [String] = []
    @Option("Like --env, for previews.", valueName: "name[=value]") var previewEnv: [String] = []
    @Option("Like --env-file, for previews.", valueName: "file", completion: .file())
    var previewEnvFile: String?
    @Option("Like --env-rm, for previews.", valueName: "name") var previewEnvRm: [String] = []
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    mutating func validate() throws { try environment.choose(&scope) }

    func run() async throws {
        let watch = try SourceWatch(app, global, scope, wait)
        func text(_ file: String?) throws -> String? {
            guard let file, !file.isEmpty else { return file }
            return try TextFile.text(try watch.output.terminal.readFile(InputSource(argument: file)), name: file)
        }
        func list(_ values: [String]) -> [String]? { values.isEmpty ? nil : values.filter { !$0.isEmpty } }
        var body = SourceSettings(git: git)
        if let git, git.hasPrefix(".") { body.git = watch.output.terminal.absolutePath(git) }
        (body.branch, body.path, body.interval, body.deployTimeout) = (branch, path, every, deployTimeout)
        body.environment = environment.name
        (body.credentials, body.webhookSecret) = (credentials, webhookSecret)
        (body.knownHosts, body.ca) = (try text(knownHosts), try text(caFile))
        (body.previewDomain, body.previewTtl) = (previewDomain, previewTtl)
        (body.previewBranches, body.previewSecrets) = (list(previewBranch), list(previewSecret))
        guard previews == nil || previewDomain == nil else {
            throw CLIError.usage("--preview-domain cannot be used with --previews or --no-previews")
        }
        // `--no-previews` also removes the domain.
        (body.previews, body.previewDomain) = (previews, previews == false ? "" : previewDomain)
        body.domains = list(
            try await route.adding(to: domain, app: watch.name, environment: environment.name, watch.client))
        // In the API, an empty text removes all variables. An empty file must not do that.
        func variableFile(_ file: String?) throws -> Secret? {
            try text(file).map { Secret($0.isEmpty && file != "" ? "\n" : $0) }
        }
        body.env = try variableFile(envFile)
        body.previewEnv = try variableFile(previewEnvFile)
        body.variables = try Self.changes(env, removing: envRm, flag: "--env", watch.output.terminal)
        body.previewVariables = try Self.changes(
            previewEnv, removing: previewEnvRm, flag: "--preview-env", watch.output.terminal)
        if let buildMemory {
            // In the API, 0 removes the setting. A size of 0 must still be rejected as too small.
            body.buildMemoryBytes =
                buildMemory.isEmpty ? 0 : max(1, try SizeParser.bytes(buildMemory, flag: "--build-memory"))
        }
        let answer: Answer<SourceView> = try await watch.client.call(SourceAPI.set, watch.name, body: body)
        watch.output.note("saved the source of app `\(watch.name)`")
        if answer.value.settings.credentials != nil, answer.value.settings.git?.hasPrefix("http://") == true {
            watch.output.note("warning: the repository uses plain HTTP, so the credentials are sent unencrypted")
        }
        if let names: [String] = answer.value.missingPreviewVariables {
            watch.output.note(
                "warning: previews lack \(names.joined(separator: ", ")); set test values with --preview-env")
        }
        try await watch.finish(answer)
    }

    private static func changes(_ pairs: [String], removing names: [String], flag: String, _ terminal: Terminal) throws
        -> [KeptProject.Variable]?
    {
        var changes: [KeptProject.Variable] = names.map { KeptProject.Variable(name: $0, value: nil) }
        for pair in pairs {
            let (name, value) = try EnvironmentParser.variable(pair, flag: flag, environment: terminal.environment)
            guard !names.contains(name) else {
                throw CLIError.usage("`\(name)` is given to both \(flag) and \(flag)-rm", hint: "use only one of them")
            }
            changes.append(KeptProject.Variable(name: name, value: Secret(value)))
        }
        return changes.nilIfEmpty
    }
}
