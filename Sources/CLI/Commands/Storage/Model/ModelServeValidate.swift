// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ModelServeValidate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "validate", abstract: "Check a model definition without applying it.",
        discussion: """
            Checks the file, the weights, the image, the devices, and whether a node has
            enough resources. Exits with code 2 if a check fails. A warning does not
            prevent the model from running.
            """,
        examples: "model validate -f chat.yaml")

    @OptionGroup var source: ModelServeFileOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let terminal = Terminal.current
        let output = try global.result(scope)
        let file = try source.read(terminal)
        let check = ModelServeCheck(
            client: global.client(scope), isSocket: try global.isSocket(terminal))
        let report = try await check.report(of: file)
        try output.show(encoding: report, names: report.items.map(\.check)) {
            report.table.rendered($0)
        }
        for hint in report.items.filter({ $0.verdict != .pass }).compactMap(\.hint) {
            output.note("hint: \(hint.printable)")
        }
        guard !report.items.contains(where: { $0.verdict == .fail }) else {
            throw ExitCode(CLIExitStatus.usage.rawValue)
        }
        output.next("model apply -f \(source.file)")
    }
}
