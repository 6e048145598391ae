// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model
internal import Parse

struct SecretLink: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "link", abstract: "Keep a secret up to date from an external store.",
        discussion: """
            The cluster reads the value immediately and on a schedule, from Vault, OpenBao,
            AWS Secrets Manager or a URL. Apps get a new value as after `secret set`. If
            the store fails, the secret keeps its value and an alert fires.

            --credentials-file has a Vault token, AWS credentials or a bearer token. The
            cluster stores it encrypted. Run the command again to replace it.

            Examples:
              hivemind secret link db --vault secret/db --field password \\
                  --store-address https://vault.example.com:8200 --credentials-file token
              hivemind secret link db --aws prod/db --region eu-west-1 --credentials-file -
              hivemind secret link key --url https://keys.example.com/web --every 1h
              hivemind secret link key --off
            """)

    @OptionGroup var secrets: NamesArgument
    @Option("Read this path of a KV engine in Vault or OpenBao.", valueName: "path") var vault: String?
    @Option("Read this name or ARN in AWS Secrets Manager.", valueName: "id") var aws: String?
    @Option(help: "Read the body of a GET request to this URL.")
    var url: String?
    @Option("Use this field of the secret's JSON. Required with --vault.", valueName: "name") var field: String?
    @Option("URL of the Vault server (VAULT_ADDR), or another AWS endpoint.", valueName: "url")
    var storeAddress: String?
    @Option("Namespace in Vault (VAULT_NAMESPACE); admin in HCP Vault.", valueName: "name") var vaultNamespace: String?
    @Option("AWS region (AWS_REGION).", valueName: "name") var region: String?
    @Option("File with the store's credentials; - for standard input.", valueName: "path", completion: .file())
    var credentialsFile: String?
    @Flag(help: "Read the store's credentials from standard input.")
    var credentialsStdin: Bool = false
    @Option("PEM file with the store's CA certificate.", valueName: "path", completion: .file())
    var caFile: String?
    @Option("Time between two refreshes (default: 5m).", valueName: "duration") var every: String?
    @Flag(help: "Stop refreshing one or more secrets, and keep their values.") var off: Bool = false
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    mutating func validate() throws {
        credentialsFile = try SecretFlags.path("credentials", file: credentialsFile, stdin: credentialsStdin)
    }

    func run() async throws {
        let names: [String] = try secrets.required("secret")
        let (client, output) = try global.connect(scope)
        if off { return try await unlink(names, client, output) }
        guard names.count == 1, let name = names.first else {
            throw CLIError.usage("specify one secret", hint: "link each secret with its own command")
        }
        let update = try SecretUpdate(client, output, wait)
        let answer: Answer<SecretView> = try await client.call(
            SecretSourceAPI.link, name, body: try request(output.terminal))
        if let address: String = answer.value.source?.url, address.hasPrefix("http://"),
            !RegistryName.isLoopback(String(address.dropFirst("http://".count).prefix { $0 != "/" }))
        {
            output.note("warning: the store uses plain HTTP, so the secret crosses the network unencrypted")
        }
        try await update.follow(answer.value)
        try output.report(
            answer, name: name,
            "secret `\(name)` linked: it is refreshed every \(answer.value.source?.refresh.printable ?? "")")
        output.next("secret info \(name)", "secret refresh \(name)")
    }

    private func unlink(_ names: [String], _ client: Client, _ output: Output) async throws {
        try refuseBesideOff([
            vault, aws, url, field, storeAddress, vaultNamespace, region, credentialsFile, caFile, every,
        ])
        try await EachOf.run(names) { name in
            let reply: APIReply = try await client.send(SecretSourceAPI.unlink, name)
            try output.report(reply, name: name, "secret `\(name)` unlinked")
        }
        output.next("secret ls")
    }

    private func request(_ terminal: Terminal) throws -> SecretSourceRequest {
        func require(_ value: String?, _ flag: String, for kind: String) throws -> String {
            guard let value else {
                throw CLIError.usage("\(kind) needs \(flag)", hint: "see the examples in `hivemind secret link --help`")
            }
            return value
        }
        var request: SecretSourceRequest
        switch (vault, aws, url) {
        case (let path?, nil, nil):
            let address: String? = storeAddress ?? terminal.setting("VAULT_ADDR") ?? terminal.setting("BAO_ADDR")
            request = SecretSourceRequest(
                kind: .vault, url: try require(address, "--store-address", for: "--vault"), path: path)
            _ = try require(field, "--field", for: "--vault")
            _ = try require(credentialsFile, "--credentials-file", for: "--vault")
            request.region = region
        case (nil, let id?, nil):
            request = SecretSourceRequest(kind: .aws, url: storeAddress, path: id)
            request.region = try require(region ?? terminal.setting("AWS_REGION"), "--region", for: "--aws")
            _ = try require(credentialsFile, "--credentials-file", for: "--aws")
        case (nil, nil, let address?):
            guard storeAddress == nil else {
                throw CLIError.usage("cannot use --store-address with --url", hint: "give the whole URL in --url")
            }
            request = SecretSourceRequest(kind: .url, url: address)
            request.region = region
        default:
            throw CLIError.usage("specify one store", hint: "use exactly one of --vault, --aws and --url")
        }
        let namespace: String? = terminal.setting("VAULT_NAMESPACE") ?? terminal.setting("BAO_NAMESPACE")
        request.vaultNamespace = vaultNamespace ?? (vault == nil ? nil : namespace)
        request.field = field
        request.refresh = every
        request.credentials = try credentialsFile.map { path in
            let bytes = try terminal.readSecret("credentials", from: InputSource(argument: path), isMultiline: true)
            return Secret(try TextFile.text(bytes, name: path))
        }
        request.ca = try caFile.map {
            try TextFile.text(try terminal.readFile(InputSource(argument: $0)), name: $0)
        }
        return request
    }
}
