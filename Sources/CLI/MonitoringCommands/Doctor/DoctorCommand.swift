// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
package import Console
internal import Model

package struct DoctorCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "doctor", abstract: "Look at the whole cluster and say what is to be done.",
        discussion: """
            Nodes, the network between them, disks, certificates and apps: a line for each
            thing that is wrong, with the command that helps. Ends with 1 when there is
            one.

            Example:
              hivemind doctor
            """)

    @OptionGroup(title: "Common") package var global: GlobalOptions

    package init() {}

    package func run() async throws {
        let output = try global.result()
        let report = try await Checkup(client: global.client()).report()
        let findings = report.items
        let table = Table(
            ["WHERE", "WHAT IS WRONG", "WHAT HELPS"],
            findings.map { [Cell($0.about), Cell($0.problem.printable, .bad), Cell($0.remedy?.printable)] })
        try output.show(json: Array(try JSON.encode(report)), names: findings.map(\.about)) {
            findings.isEmpty ? "all is well\n" : table.rendered($0)
        }
        for limit in report.limits { output.note("this machine: \(limit.printable)") }
        if !findings.isEmpty { throw ExitCode(1) }
    }
}
