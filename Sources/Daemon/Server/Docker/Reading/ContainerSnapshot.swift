// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Store

/// The containers and volumes at one index of the state.
package final class ContainerSnapshot: Sendable {
    package let index: UInt64
    /// Newest first, in all namespaces.
    package let containers: [DockerContainer]
    package let volumes: [ObjectKey: DockerVolume]
    /// Includes replaced tasks, which are no longer containers when their `die` event is derived.
    let exitCodes: [TaskID: Int]
    /// The runs of standalone containers that ended since the previous snapshot, oldest first.
    let exits: [TaskID?: [ContainerExit]]
    private let positions: [String: Int]

    init(
        index: UInt64, containers: [DockerContainer], volumes: [DockerVolume] = [], exitCodes: [TaskID: Int] = [:],
        exits: [ContainerExit] = []
    ) {
        let order: [Int] = containers.indices.sorted { containers[$0].createdAt > containers[$1].createdAt }
        self.index = index
        self.containers = order.map { containers[$0] }
        self.volumes = Dictionary(volumes.map { ($0.key, $0) }, uniquingKeysWith: { $1 })
        self.exitCodes = exitCodes
        let ran: [ContainerExit] = exits.filter { $0.failure == nil }.sorted { $0.attempt < $1.attempt }
        self.exits = Dictionary(grouping: ran) { $0.container.parts?.task }
        positions = Dictionary(order.enumerated().map { (containers[$1].id, $0) }, uniquingKeysWith: { $1 })
    }

    package subscript(id: String) -> DockerContainer? { positions[id].map { containers[$0] } }

    package func containers(for request: DockerRequest) -> [DockerContainer] {
        request.caller.namespace == nil ? containers : containers.filter { request.isVisible($0.namespace) }
    }

    /// Finds a container by id, name, id prefix, task id or default host name, in this order.
    package func find(_ text: String, for request: DockerRequest) throws -> DockerContainer {
        if let exact = self[text], request.isVisible(exact.namespace) { return exact }
        let name: String = text.hasPrefix("/") ? String(text.dropFirst()) : text
        let visible: [DockerContainer] = name.isEmpty ? [] : containers(for: request)
        let tests: [(DockerContainer) -> Bool] = [
            { $0.name == name && $0.namespace == request.namespace && $0.isStandalone },
            { $0.name == name && $0.namespace == request.namespace },
            { request.shownName($0.name, in: $0.namespace) == name },
            { $0.id.hasPrefix(name) },
            // Programs find their own container by its host name.
            { $0.task?.raw == name || $0.spec.hostname == nil && $0.hostname == name },
        ]
        for test in tests {
            let found: [DockerContainer] = visible.filter(test)
            guard found.count <= 1 else {
                throw DockerError(400, "more than one container matches \(Validation.shown(name)); use the full id")
            }
            if let only = found.first { return only }
        }
        throw DockerError.noSuch("container", text)
    }
}
