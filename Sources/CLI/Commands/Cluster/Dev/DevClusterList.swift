// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct DevClusterList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List the nodes of the dev cluster.", example: "dev cluster ls")

    @OptionGroup var options: DevClusterOptions
    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions

    func show() async throws {
        let output = try global.result()
        let nodes = try DevCluster.read(options.dir)?.nodes ?? []
        try output.show(encoding: nodes, names: nodes.map(\.name)) {
            Self.table(nodes).rendered($0)
        }
        guard !output.format.isForPrograms else { return }
        for node in nodes {
            var target = global
            target.socket = node.socket
            do { _ = try await target.client().call(SystemAPI.status) } catch let error as CLIError {
                guard error.exit == .connection || error.exit == .timeout else { continue }
                output.note("warning: \(node.name) does not respond; its log is \(options.dir)/\(node.name).log")
            }
        }
    }

    static func table(_ nodes: [DevCluster.Node]) -> Table {
        Table(["NAME", "ADDRESS", "NAMESPACE", "SOCKET"], of: nodes) {
            [Cell($0.name), Cell($0.address), Cell($0.netns), Cell($0.socket)]
        }
    }
}
