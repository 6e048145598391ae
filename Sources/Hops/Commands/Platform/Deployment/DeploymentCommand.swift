// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsFeatures
internal import HopsFiles
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

public struct DeploymentCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "deployment", abstract: "Serve models, locally or on a cluster.",
        subcommands: [
            DeploymentList.self, DeploymentInfo.self, DeploymentStatusCommand.self, DeploymentCreate.self,
            DeploymentUpdate.self, DeploymentStart.self, DeploymentStop.self, DeploymentDelete.self,
            DeploymentPredict.self, DeploymentLogs.self,
        ], aliases: ["deploy"])

    public init() {}
}

struct DeploymentList: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "list", abstract: "List deployments.")
    @OptionGroup var global: GlobalOptions

    func run() throws {
        try global.output.list(Deployments(global).list(), ["ID", "NAME", "MODEL", "VERSION", "STATUS", "INSTANCES"]) {
            ["\($0.id)", $0.name, $0.modelName, "\($0.modelVersion)", $0.status.rawValue, $0.instancesText]
        }
    }
}

struct DeploymentInfo: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "info", abstract: "Show the details of a deployment.")
    @Argument(help: "Name.") var name: String
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let view = try Deployments(global).get(name)
        guard !global.json else { return try global.output.json(view) }
        let settings: [(String, String?)] = [
            ("ID", "\(view.id)"), ("Created", "\(view.created)"), ("Runtime", view.runtime.rawValue), ("App", view.app),
            ("Script", view.script), ("Transformer", view.transformer), ("Image", view.image),
            ("Resources", view.resources?.description),
        ]
        try global.output.details(view.statusLines + settings)
    }
}

struct DeploymentStatusCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show the health, instances and endpoint of a deployment.")
    @Argument(help: "Name.") var name: String
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let view = try Deployments(global).get(name)
        if global.json { try global.output.json(view) } else { try global.output.details(view.statusLines) }
    }
}

struct DeploymentStart: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "start", abstract: "Start a deployment, and wait until it answers.")
    @Argument(help: "Name.") var name: String
    @OptionGroup var waiting: Waiting
    @OptionGroup var global: GlobalOptions

    func run() throws {
        try report(Deployments(global).start(name, timeoutSeconds: waiting.seconds()), "Started", to: global.output)
    }
}

struct DeploymentStop: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stop", abstract: "Stop a deployment and keep its settings.")
    @Argument(help: "Name.") var name: String
    @OptionGroup var global: GlobalOptions

    func run() throws { try report(Deployments(global).stop(name), "Stopped", to: global.output) }
}

struct DeploymentDelete: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Stop and delete a deployment. Its model stays.")
    @Argument(help: "Name.") var name: String
    @OptionGroup var global: GlobalOptions

    func run() throws {
        try Deployments(global).delete(name)
        try global.output.done(Reference(name), "Deleted deployment \(name)")
    }
}

struct DeploymentPredict: ParsableCommand {
    private static let tooLarge = HopsError(.invalid, "the request is larger than 16 MiB")
    static let configuration = CommandConfiguration(
        commandName: "predict", abstract: "Send a prediction request, and print the reply as JSON.",
        discussion: """
            An instance is a list of values, or an object. If the model has a feature view,
            an object needs only the view's keys and request values: the features are looked up online.

            Examples:
              hops deployment predict iris --data '{"instances": [[5.1, 3.5, 1.4, 0.2]]}'
              hops deployment predict delays '{"flight_id": 42}'
            """)
    @Argument(help: "Name.") var name: String
    @Argument(help: "The request, instead of --data.") var request: String?
    @Option("The request: JSON, @FILE, or - for standard input.", valueName: "json") var data: String?
    @Option("File whose first line is a key of the deployment.", valueName: "file") var keyFile: String?
    @Flag(help: .private) var clientSession = false
    @OptionGroup var global: GlobalOptions

    func run() throws {
        guard !clientSession else { return try answerLines() }
        guard let text = data ?? request, data == nil || request == nil else {
            throw HopsError(.invalid, "give the request once", hint: "for example --data '{\"instances\": [[1, 2]]}'")
        }
        var body = Array(text.utf8)
        if text == "-" || body.first == 64 {
            body = []
            try Files.read(text == "-" ? nil : String(text.dropFirst())) { chunk in
                body += chunk
                guard body.count <= 16 << 20 else { throw Self.tooLarge }
            }
        }
        _ = try Value(json: body)
        try global.output.json(Deployments(global).predict(name, request: body, key: keyFile.map(readKeys)?.first))
    }

    /// Saves the Python client the start of a process for each prediction. Each line of standard input is a request.
    /// Each line of standard output is an object with its `reply` or its `error`.
    private func answerLines() throws {
        let (deployments, output) = (try Deployments(global), global.output)
        var splitter = LineSplitter()
        try Files.read(nil) { chunk in
            try splitter.feed(chunk) { request in
                let answer: Value.Member
                do {
                    guard request.count <= 16 << 20 else { throw Self.tooLarge }
                    let key = try keyFile.map(readKeys)?.first
                    answer = .init("reply", try deployments.predict(name, request: request, key: key))
                } catch { answer = .init("error", try Value(encoding: HopsError(wrapping: error))) }
                try output.line(Value.object([answer]).json)
            }
        }
    }
}

struct DeploymentLogs: ParsableCommand {
    enum Component: String, ExpressibleByArgument, CaseIterable { case predictor, transformer }

    static let configuration = CommandConfiguration(
        commandName: "logs", abstract: "Show the last log lines of a deployment.")
    @Argument(help: "Name.") var name: String
    @Option(help: .init("Number of lines.", valueName: "n")) var tail = 50
    @Option(help: "Show only this component (default: both).") var component: Component?
    @OptionGroup var global: GlobalOptions

    func run() throws {
        guard (0...100_000).contains(tail) else { throw HopsError(.invalid, "--tail must be from 0 to 100000") }
        let lines = try Deployments(global).logs(name, tail: tail, ofTransformer: component.map { $0 == .transformer })
        if global.json { try global.output.json(lines) } else { try lines.forEach(global.output.remark) }
    }
}

extension DeploymentView {
    fileprivate var instancesText: String { "\(availableInstances)/\(requestedInstances)" }

    fileprivate var statusLines: [(String, String?)] {
        [
            ("Name", name), ("Model", "\(modelName):\(modelVersion)"), ("Alias", modelAlias),
            ("Status", status.rawValue),
            ("Instances", instancesText + " ready"), ("Endpoint", endpoint),
            ("Published", publishedPort.map { "port \($0) of every node" }), ("Key", requiresKey ? "required" : nil),
            ("Message", message),
        ]
    }
}
