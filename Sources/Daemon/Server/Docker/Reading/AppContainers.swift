// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// The containers of each app. An update reads only the apps that have changed.
struct AppContainers: Sendable {
    private var nodes: [NodeID: NodeRow] = [:]
    private var apps: [ObjectKey: (stamp: String, containers: [DockerContainer])] = [:]
    /// Covers the tasks of the apps that the last update read.
    private(set) var exitCodes: [TaskID: Int] = [:]

    func updated(from view: StateView) throws -> AppContainers {
        var next: AppContainers = AppContainers()
        for node in try view.nodes() { next.nodes[node.id] = node }
        let hasSameNodes: Bool = next.nodes == nodes
        for (key, stamp) in try view.appStamps() {
            if hasSameNodes, let known = apps[key], known.stamp == stamp {
                next.apps[key] = known
                continue
            }
            let tasks: TaskContainers = try TaskContainers(of: key, in: view, nodes: next.nodes)
            next.apps[key] = (stamp, tasks.containers())
            for row in tasks.rows { next.exitCodes[row.id] = row.status.exitCode }
        }
        return next
    }

    /// Where two tasks have the same name, as during an update, the second gets the prefix that Compose would give it.
    var all: [DockerContainer] {
        var names: Set<ObjectKey> = []
        var found: [DockerContainer] = apps.sorted { $0.key < $1.key }.flatMap(\.value.containers)
        for index in found.indices where !found[index].isStandalone {
            guard !names.insert(ObjectKey(namespace: found[index].namespace, name: found[index].name)).inserted else {
                continue
            }
            found[index].name = "\(found[index].id.prefix(12))_\(found[index].name)"
        }
        return found
    }
}
