// SPDX-License-Identifier: Apache-2.0
internal import HTTPClient
package import Model
package import Store

/// A registry, bucket or hub may run as an app, where the proxy of the environment does not reach it.
package enum ProxyExceptions {
    /// Names of the cluster, and addresses of its containers and services.
    package static func keep(_ network: NodeNetwork) {
        var entries: [String] = [
            NameTable.zone, network.ranges.containers.description, network.ranges.virtual.description,
        ]
        if let twins = network.twins { entries.append(twins.space.description) }
        HTTPProxies.exempt(entries, as: "network")
    }

    /// Where the other nodes publish ports.
    package static func keep(nodes: [NodeRow]) {
        let addresses: [String] = nodes.map { (node: NodeRow) -> String in node.address }
        HTTPProxies.exempt(addresses, as: "nodes")
    }
}
