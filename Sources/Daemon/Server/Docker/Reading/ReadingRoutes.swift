// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import AppManagement
internal import Backend
package import BaseText
internal import HTTPAPI
internal import Model
internal import Replication

package enum ReadingRoutes {
    package static func routes(_ catalog: ContainerCatalog, logs: AppLogs) -> [DockerRoute] {
        [
            DockerRoute("GET", "/containers/json", .read, .task) { request in
                try await ContainerList(catalog: catalog, snapshot: try await catalog.snapshot(), request: request)
                    .reply()
            },
            DockerRoute("GET", "/containers/{name}/json", .read, .task) { try await inspect($0, catalog) },
            DockerRoute("GET", "/containers/{name}/logs", .read, .task) { request in
                let container: DockerContainer = try await catalog.find(request)
                let attributes: String =
                    request.flag("details") ? try await document(container, [:], request, catalog).logAttributes() : ""
                return try await ContainerLogs(container, attributes: attributes, request).reply(
                    to: request, catalog, logs)
            },
            DockerRoute("GET", "/containers/{name}/stats", .read, .task) { request in
                try await ContainerStats(catalog: catalog, request: request).reply()
            },
            DockerRoute("GET", "/containers/{name}/top", .read, .task) { request in
                try await ContainerProcesses.reply(try await catalog.find(request), request)
            },
            DockerRoute("GET", "/events", .read, .event) { request in
                // Publishes the changes that happened before this request.
                _ = try await catalog.snapshot()
                return try catalog.events.reply(to: request)
            },
        ]
    }

    /// All visible containers with their sizes, for `docker system df`.
    package static func diskUsage(_ request: DockerRequest, _ catalog: ContainerCatalog) async throws -> JSONValue {
        let list: ContainerList = ContainerList(
            catalog: catalog, snapshot: try await catalog.snapshot(), request: request)
        let all: [DockerContainer] = list.snapshot.containers(for: request)
        let json: [UInt8] = list.json(all, await catalog.images.configs(of: all), try await catalog.sizes(of: all))
        return JSONValue(parsing: String(decoding: json, as: UTF8.self)) ?? []
    }

    private static func inspect(_ request: DockerRequest, _ catalog: ContainerCatalog) async throws -> DockerReply {
        let snapshot: ContainerSnapshot = try await catalog.snapshot()
        var container: DockerContainer = try snapshot.find(request.name, for: request)
        if request.flag("size"), let task = container.task, let size = try await catalog.sizes(of: [container])[task] {
            container.overrides["SizeRw"] = .integer(size.written)
            container.overrides["SizeRootFs"] = .integer(size.total)
        }
        let lenders: [String] = container.volumesFrom(in: snapshot, for: request)
        if !lenders.isEmpty {
            var host: [String: JSONValue] = container.overrides["HostConfig"]?.members ?? [:]
            host["VolumesFrom"] = .texts(lenders)
            container.overrides["HostConfig"] = .object(host)
        }
        var found: ContainerDocument = await document(container, snapshot.volumes, request, catalog)
        if request.caller.namespace == nil {
            // A failing disk must not make the container impossible to inspect.
            found.volumePaths = (try? await volumePaths(of: container, catalog.backend)) ?? [:]
        }
        return .json(found.details(name: request.shownName(container.name, in: container.namespace)))
    }

    private static func document(
        _ container: DockerContainer, _ volumes: [ObjectKey: DockerVolume], _ request: DockerRequest,
        _ catalog: ContainerCatalog
    ) async -> ContainerDocument {
        let image: JSONValue? = await catalog.images.configs(of: [container]).values.first
        return ContainerDocument(container: container, image: image, volumes: volumes, isRedacted: request.isRedacted)
    }

    /// Only for a standalone container, whose volumes never move: `ensure` would recreate a volume that has just left.
    private static func volumePaths(of container: DockerContainer, _ backend: NodeBackend) async throws -> [String:
        String]
    {
        guard container.isStandalone, container.node == backend.identity.id, !container.spec.mounts.isEmpty else {
            return [:]
        }
        var paths: [String: String] = [:]
        for key in try await backend.effects.volumes.list() where key.namespace == container.namespace {
            guard container.spec.mounts.contains(where: { $0.source == .volume(key.name) }) else { continue }
            // A container can be inspected also while its volume is lost.
            paths[key.name] = try? await backend.effects.volumes.ensure(key).path
        }
        return paths
    }
}
