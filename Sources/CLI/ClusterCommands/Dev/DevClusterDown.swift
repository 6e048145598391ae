// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import Model

struct DevClusterDown: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "down", abstract: "End the dev cluster and remove everything of it, data too.",
        discussion: "Example:\n  sudo hivemind dev cluster down")

    @OptionGroup var options: DevClusterOptions
    @OptionGroup(title: "Common") var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        guard let cluster = try DevCluster.read(options.dir) else {
            throw CLIError(
                .notFound, "there is no dev cluster in `\(options.dir)`", hint: "name its directory: --dir DIR")
        }
        try cluster.remove()
        try output.show(json: Array(#"{"removed":true}"#.utf8), names: cluster.nodes.map(\.name)) { _ in
            "the dev cluster of \(cluster.nodes.count) nodes is gone\n"
        }
    }
}
