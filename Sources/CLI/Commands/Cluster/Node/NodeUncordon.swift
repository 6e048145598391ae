// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import CommandSupport
internal import Console

struct NodeUncordon: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "uncordon", abstract: "Resume scheduling on a cordoned or drained node.", example: "node uncordon beta")

    @OptionGroup var nodes: NamesArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws { try await NodeAvailability.set("active", of: nodes, global) }
}
