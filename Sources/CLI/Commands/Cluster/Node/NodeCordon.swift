// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import CommandSupport
internal import Console

struct NodeCordon: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "cordon", abstract: "Stop scheduling new tasks on a node.",
        discussion: "Tasks that are already on the node keep running.", examples: "node cordon beta")

    @OptionGroup var nodes: NamesArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws { try await NodeAvailability.set("cordoned", of: nodes, global) }
}
