// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model
internal import Parse

struct TemplateDeploy: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "deploy", abstract: "Deploy a template as an app.",
        discussion: """
            Passwords are generated once and stored as secrets. Deploy again to apply a
            newer template: the passwords, variables and domain stay unless you set them.
            A template runs with your permissions, so read the plan of a new one first.
            """,
        examples: "template deploy ghost --name blog --domain blog.example.com --dry-run",
        "template deploy ghost --name blog --route",
        "template deploy ghost --name blog -e MAIL_OPTIONS_HOST=mail.example.com")

    @OptionGroup var template: TemplateArgument
    @Option(help: ArgumentHelp("Name of the app.", valueName: "app"))
    var name: String
    @Option(help: "Domain of the app; further addresses get names below it.")
    var domain: String?
    @OptionGroup var route: RouteOption
    @Option("Set a variable of the template; repeatable.", valueName: "name[=value]", short: "e")
    var env: [String] = []
    @Option("Time for a new container to become healthy (default: 4m).", valueName: "duration")
    var healthStartPeriod: String?
    @Flag(help: "Replace an app that does not come from this template.")
    var replace: Bool = false
    @Flag(help: "Show the plan, without changing anything.")
    var dryRun: Bool = false
    @Option("Deploy only if this plan still holds.", valueName: "id") var plan: String?
    @Flag(name: .yes, help: "Do not ask before granting privileges or removing something.")
    var yes: Bool = false
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let output: Output = try global.result(scope)
        let (client, terminal): (Client, Terminal) = (global.client(scope), output.terminal)
        let (started, timeout): (Duration, Duration) = (terminal.elapsed(), try wait.deadline())
        var body: TemplateDeployRequest = TemplateDeployRequest(template: template.name, source: template.source)
        let pairs: [(String, String)] = try env.map {
            try EnvironmentParser.variable($0, flag: "--env", environment: terminal.environment)
        }
        body.variables = Dictionary(pairs.map { ($0, Secret($1)) }) { $1 }
        guard domain == nil || !route.route else { throw CLIError.usage("--route cannot be used with --domain") }
        body.domain = try await route.adding(to: domain.map { [$0] } ?? [], app: name, client).first
        body.replace = replace ? true : nil
        if let healthStartPeriod {
            let milliseconds: Int64 = try DurationParser.milliseconds(healthStartPeriod, flag: "--health-start-period")
            body.startPeriodSeconds = Int(milliseconds / 1_000)
        }

        let planned: Answer<AppPlanView> = try await client.call(
            TemplateAPI.plan, name, query: [("dry_run", "true")], body: body, timeout: timeout)
        let privileges: [String] = (planned.value.privileges ?? []).map { "warning: \($0.printable)" }
        guard !dryRun else {
            try output.show(json: planned.body, names: [planned.value.id]) { style in
                privileges.map { "\($0)\n" }.joined() + DeployPlan.text(planned.value, style)
            }
            for warning in planned.value.warnings ?? [] { output.note("warning: \(warning.message.printable)") }
            for finding in planned.value.findings ?? [] where finding.verdict == .changed {
                output.note(
                    "note: \(finding.service.map { "\($0): \(finding.key): " } ?? "")\(finding.message)".printable)
            }
            return output.note("dry run: nothing was changed")
        }
        let losses: [DeployLoss] = (planned.value.losses ?? []).filter(\.isGrave)
        for line in privileges { terminal.note(line) }
        terminal.warn(of: losses)
        if terminal.canAsk, !privileges.isEmpty || !losses.isEmpty {
            try terminal.confirm("deploy template `\(template.name)` as app `\(name)`", yes: yes)
        }
        let answer: Answer<AppView>
        do {
            answer = try await client.call(
                TemplateAPI.deploy, name, query: [("plan", plan)], body: body, timeout: timeout)
        } catch let error as CLIError {
            throw await ImageProblem.deployError(error, app: name, client: client)
        }
        try await RolloutOutcome(client: client, output: output, app: name, verb: "deploy")
            .finish(answer, wait: wait, started: started)
    }
}
