// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import DockerHTTP
package import JSONTree
internal import Model

package enum ReadingRoutes {
    package static func routes(_ catalog: ContainerCatalog) -> [DockerRoute] {
        [
            DockerRoute("GET", "/containers/json", .read, .task) { request in
                try await ContainerList(catalog: catalog, snapshot: try await catalog.snapshot(), request: request)
                    .reply()
            },
            DockerRoute("GET", "/containers/{name}/json", .read, .task) { try await inspect($0, catalog) },
            DockerRoute("GET", "/containers/{name}/logs", .read, .task) { request in
                try await ContainerLogs(try await catalog.find(request), request).reply(to: request, catalog)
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
        let json: [UInt8] = list.json(all, await catalog.images.configs(of: all), try await catalog.sizes())
        return JSONValue(parsing: String(decoding: json, as: UTF8.self)) ?? []
    }

    private static func inspect(_ request: DockerRequest, _ catalog: ContainerCatalog) async throws -> DockerReply {
        let snapshot: ContainerSnapshot = try await catalog.snapshot()
        var container: DockerContainer = try snapshot.find(request.name, for: request)
        if request.flag("size"), let task = container.task {
            container.overrides["SizeRw"] = try await catalog.sizes()[task].map(JSONValue.integer)
        }
        let lenders: [String] = container.volumesFrom(in: snapshot, for: request)
        if !lenders.isEmpty {
            var host: [String: JSONValue] = container.overrides["HostConfig"]?.members ?? [:]
            host["VolumesFrom"] = .texts(lenders)
            container.overrides["HostConfig"] = .object(host)
        }
        let image: JSONValue? = await catalog.images.configs(of: [container]).values.first
        return .json(
            ContainerDocument(
                container: container, image: image, volumes: snapshot.volumes, isRedacted: request.isRedacted
            ).details(
                name: request.shownName(container.name, in: container.namespace)))
    }
}
