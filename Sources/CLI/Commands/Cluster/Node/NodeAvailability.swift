// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import CommandSupport
internal import Console
internal import Model

/// What `cordon` and `uncordon` do; `drain` also waits.
enum NodeAvailability {
    static func set(_ availability: String, of nodes: NamesArgument, _ global: GlobalOptions) async throws {
        let names = try nodes.required("node")
        let (client, output) = try global.connect()
        try await EachOf.run(names) { name in
            let view = try await client.call(NodeAPI.patch, name, body: NodePatch(availability: availability))
            try output.report(view, name: view.value.name, "node `\(view.value.name)` is \(availability)")
        }
        output.next("node ls")
    }
}
