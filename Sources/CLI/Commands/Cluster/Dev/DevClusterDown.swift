// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import Model

struct DevClusterDown: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "down", abstract: "Stop the dev cluster and delete all its data.",
        discussion: "Example:\n  sudo hivemind dev cluster down")

    @OptionGroup var options: DevClusterOptions
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        guard let cluster = try DevCluster.read(options.dir) else {
            throw CLIError(
                .notFound, "no dev cluster in `\(options.dir)`", hint: "specify its directory with --dir DIR")
        }
        try cluster.remove()
        try output.show(json: Array(#"{"removed":true}"#.utf8), names: cluster.nodes.map(\.name)) { _ in
            "dev cluster removed (\(plural(cluster.nodes.count, "node")))\n"
        }
    }
}
