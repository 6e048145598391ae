// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct RouteCheck: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "check", abstract: "Test a route, from its DNS record to the app.",
        discussion: """
            Exits with code 1 if a step fails.
            """,
        examples: "route check shop.example.com")

    @OptionGroup var targets: RoutesArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let (names, addresses) = try targets.addresses()
        let output = try global.result(scope)
        try await EachOf.judge(names) { name in
            guard let address = addresses[name] else { return }
            if names.count > 1, !output.format.isForPrograms {
                output.terminal.print(name == names[0] ? "\(name):" : "\n\(name):")
            }
            try await show(address, output)
        }
    }

    private func show(_ address: WebAddress, _ output: Output) async throws {
        let check = try await global.client(scope).call(RouteAPI.check, address)
        let steps = check.value.steps
        try output.show(
            check, names: [address.description],
            as: Table(["STEP", "", "FOUND"], of: steps) {
                [Cell($0.what), Cell($0.passed ? "ok" : "no", $0.passed ? .plain : .bad), Cell($0.detail)]
            })
        for step in steps { if let hint = step.hint { output.note("hint: \(step.what): \(hint)") } }
        if steps.contains(where: { !$0.passed }) { throw ExitCode(CLIExitStatus.general.rawValue) }
    }
}
