// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import DockerReading
internal import HTTPAPI

/// The endpoints of Docker's API that change or enter containers, and those of networks.
package enum WritingRoutes {
    /// - Parameter socketPath: the daemon's own Docker socket. A container that mounts it gets a limited one.
    package static func routes(_ catalog: ContainerCatalog, socketPath: String?) -> [DockerRoute] {
        let creation: ContainerCreation = ContainerCreation(catalog, socketPath: socketPath)
        let locks: FileSystemLocks = FileSystemLocks()
        // Each session has a thread and a few pipes.
        let sessions: CallerPool = CallerPool(of: "Docker sessions", capacity: 512)
        let execs: ExecInstances = ExecInstances(catalog, sessions: sessions)
        func container(
            _ method: String, _ action: String, _ kind: EndpointAccess.Kind = .app,
            _ answer: @escaping @Sendable (ContainerHandle) async throws -> DockerReply
        ) -> DockerRoute {
            DockerRoute(method, "/containers/{name}/\(action)", action == "wait" ? .read : .write, kind) {
                try await answer(try await ContainerHandle($0, catalog))
            }
        }
        func network(
            _ method: String, _ path: String,
            _ answer: @escaping @Sendable (NetworkRequests) async throws -> DockerReply
        ) -> DockerRoute {
            DockerRoute(method, "/networks/\(path)", method == "GET" ? .read : .write, .app) {
                try await answer(try await NetworkRequests($0, catalog))
            }
        }
        return [
            DockerRoute("POST", "/containers/create", .write, .app) { try await creation.create($0) },
            DockerRoute("POST", "/containers/prune", .write, .app) { try await ContainerHandle.prune($0, catalog) },
            container("POST", "start") { handle in
                guard RequestFields.isZero(try await handle.request.json()) else {
                    throw DockerError(400, "a start takes no request body since API 1.24; send the options to create")
                }
                return try await handle.start()
            },
            container("POST", "stop") { try await $0.stop() },
            container("POST", "restart") { try await $0.restart() },
            container("POST", "kill") { try await $0.kill() },
            container("POST", "pause") { try await $0.pause(true) },
            container("POST", "unpause") { try await $0.pause(false) },
            container("POST", "wait") { try $0.waitForExit() },
            container("POST", "rename") { try await $0.rename() },
            container("POST", "update") { try await $0.update() },
            container("DELETE", "") { try await $0.remove() },
            container("POST", "attach", .exec) { try await $0.attach(sessions) },
            container("POST", "resize", .exec) { try await $0.resize() },
            container("GET", "changes", .exec) { try await $0.changedFiles() },
            container("HEAD", "archive", .exec) { try await ContainerArchive($0, locks).describe() },
            container("GET", "archive", .exec) { try await ContainerArchive($0, locks).download(sessions) },
            container("PUT", "archive", .exec) { try await ContainerArchive($0, locks).upload() },
            container("POST", "exec", .exec) { try await execs.create(in: $0) },
            DockerRoute("POST", "/exec/{name}/start", .write, .exec) { try await execs.start($0) },
            DockerRoute("POST", "/exec/{name}/resize", .write, .exec) { try await execs.resize($0) },
            DockerRoute("GET", "/exec/{name}/json", .write, .exec) { try execs.inspect($0) },
            network("GET", "") { try $0.list() },
            network("GET", "{name}") { try $0.inspect() },
            network("POST", "create") { try await $0.create() },
            network("POST", "prune") { try await $0.prune() },
            network("POST", "{name}/connect") { try await $0.connect() },
            network("POST", "{name}/disconnect") { try await $0.disconnect() },
            network("DELETE", "{name}") { try await $0.remove() },
        ]
    }
}
