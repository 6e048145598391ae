// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model
internal import Parse

struct FleetConnect: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "connect", abstract: "Connect this cluster to a fleet hub.",
        discussion: """
            The leader registers with the hub, reports the cluster's status and fetches
            commands. It makes only outbound calls, so the cluster can be behind NAT. If
            the registration fails, nothing is changed. Run the command again to change
            the hub, the token or the role.

            A viewer hub can read the status, the logs and the configuration of apps. An
            operator hub can also deploy, which without --namespace amounts to root access
            on the nodes.

            Examples:
              hivemind fleet connect https://hub.example --name prod --token-stdin <token
              hivemind fleet connect https://hub.example --name edge-1 --token-stdin \\
                --role operator --namespace shop --label env=prod <token
            """)

    enum Role: String, CaseIterable, ExpressibleByArgument { case viewer, `operator` }

    @Argument(help: "URL of the hub. It must be https://, except for a loopback address.") var url: String
    @Option(help: "Name of this cluster in the hub.") var name: String
    @Flag(help: "Read the hub's token for this cluster from standard input.") var tokenStdin = false
    @Option("Read that token from a file.", valueName: "file", completion: .file())
    var tokenFile: String?
    @Option(help: "Role that the hub's commands run with.") var role: Role = .viewer
    @Option("Limit the hub to this namespace.", valueName: "ns") var namespace: String?
    @Option("Label of this cluster in the hub. Can be repeated.", valueName: "key=value") var label: [String] = []
    @Option(
        name: .customLong("ca-file"),
        help: ArgumentHelp("CA certificate to trust for the hub, in PEM format.", valueName: "file"))
    var ca: String?
    @Flag(help: "Accept an http:// URL of another machine. Only for a trusted network.") var allowHttp = false
    @OptionGroup var global: GlobalOptions

    mutating func validate() throws {
        tokenFile = try SecretFlags.path("token", file: tokenFile, stdin: tokenStdin)
    }

    func run() async throws {
        let output: Output = try global.result()
        let request: FleetRequest = try request(output.terminal)
        let before: Answer<FleetView>? = try? await global.client().silent.call(FleetAPI.get, timeout: .seconds(5))
        if let limit = before?.value.namespace, namespace == nil {
            throw CLIError(
                .conflict, "the hub is limited to namespace `\(limit)`, and would lose that limit",
                hint: "add --namespace \(limit), or run `hivemind fleet disconnect` first")
        }
        let answer: Answer<FleetView>
        do {
            answer = try await global.client().call(FleetAPI.put, body: request)
        } catch var error as CLIError {
            if error.cause == .hubDenied { error.exit = .authentication }
            if error.cause == .hubUnreachable, error.exit != .timeout { error.exit = .connection }
            throw error
        }
        try output.show(answer, names: [name], as: FleetStatus.block(answer.value, now: output.terminal.now()))
        if before?.value.role == .operator, role == .viewer {
            output.note("warning: the hub was an operator and is now a viewer; to let it deploy, add --role operator")
        }
        if allowHttp, url.hasPrefix("http:") {
            output.note("warning: with plain HTTP, anyone on the network path can read the token and act as the hub")
        }
        output.next("fleet status")
    }

    private func request(_ terminal: Terminal) throws -> FleetRequest {
        var request = FleetRequest(url: url, name: name, token: try token(terminal))
        request.role = role == .viewer ? .viewer : .operator
        request.namespace = namespace
        request.allowHttp = allowHttp ? true : nil
        request.labels = label.isEmpty ? nil : try labels()
        if let ca { request.ca = try TextFile.text(try terminal.readFile(.file(ca)), name: ca) }
        try checkingUsage { try request.validate() }
        return request
    }

    private func labels() throws(CLIError) -> [String: String] {
        var labels: [String: String] = [:]
        for text in label {
            let parts: [Substring] = text.parts(between: "=", maxSplits: 1)
            guard parts.count == 2, !parts[0].isEmpty else {
                throw .usage("invalid --label \(Validation.shown(text))", hint: "write KEY=VALUE")
            }
            labels[String(parts[0])] = String(parts[1])
        }
        return labels
    }

    private func token(_ terminal: Terminal) throws -> Secret {
        guard tokenFile != nil || terminal.canAsk else {
            throw CLIError.usage(
                "no token specified, and cannot prompt for one without a terminal", hint: "add --token-stdin <FILE")
        }
        return Secret(try terminal.secret("token", from: tokenFile ?? "-"))
    }
}
