// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// Reports a node whose DNS servers do not respond.
enum NodeResolver {
    /// A datagram may get lost.
    static let failuresMin: Int64 = 3
    /// How common resolvers and tools report a failed lookup.
    private static let phrases: [String] = [
        "resolv", "name resolution", "eai_again", "getaddrinfo", "lookup", "bad address", "unknownhost", "no servers",
        "servfail",
    ]

    static func find(_ facts: Facts) throws -> [Finding] {
        facts.nodes.compactMap { (node: NodeRow) -> Finding? in
            guard let lookups = facts.observed.nodes[node.id]?.lookups, lookups.failuresInRow >= failuresMin else {
                return nil
            }
            // Most apps need no name outside the cluster.
            let apps: [AppPicture] = facts.apps.filter { app in
                app.tasks.contains { $0.node == node.id && needsOutsideName($0, facts) }
            }
            return Finding(
                facts.withoutHostDetails(reason(lookups), of: node), .node(node.name), code: "node_dns_failing",
                about: "DNS on node \(node.name)", severity: apps.isEmpty ? .note : .warning,
                affects: apps.map { $0.object() })
        }
    }

    /// A name without a dot, or with a private ending, means a service that outside DNS servers would not know either.
    private static func needsOutsideName(_ task: TaskRow, _ facts: Facts) -> Bool {
        let misses: [NetworkObservation.Miss] = facts.observed.nodes[task.node]?.network?.misses ?? []
        return misses.contains { miss in
            miss.source == task.address && !miss.isDenied && miss.name.contains(".")
                && !miss.name.hasSuffix(".internal") && !UnknownName.mayBeService(miss.name)
                && facts.isCurrent(miss.at, for: task)
                && (facts.isTroubled(task) || facts.isAfterStart(miss.at, of: task))
                && !facts.log(of: task, since: miss.at + -5_000, containing: phrases).isEmpty
        }
    }

    private static func reason(_ lookups: NameLookups) -> Reason {
        guard let first: String = lookups.upstreams.first else {
            return Reason(
                .networkFailed, "the node has no DNS server, so names outside the cluster cannot be resolved",
                hint: "add a line `nameserver ADDRESS` to /etc/resolv.conf on that node")
        }
        let servers: String = lookups.upstreams.joined(separator: ", ")
        return Reason(
            .networkFailed,
            "the node's DNS servers (\(servers)) did not respond to the last \(lookups.failuresInRow) queries",
            hint: "run `dig @\(first) example.org` on that node; allow port 53 to these servers, or set others in "
                + "/etc/resolv.conf")
    }
}
