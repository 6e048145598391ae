// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import CSocketMount
internal import DaemonSupport
package import DockerReading
internal import Glibc
internal import HTTPAPI
internal import Logging
internal import Model
internal import NodeAgent
internal import ServiceLifecycle
internal import Store

/// Serves the socket of `--docker-socket` and the limited sockets. Without any socket it does no work.
package struct DockerService: Service {
    private let server: DockerServer
    private let catalog: ContainerCatalog
    private let sockets: TaskSockets
    private let own: (path: String, socket: Int32)?

    /// Creates the socket at `path`, so that clients can connect as soon as the node reports that it is ready.
    package init(server: DockerServer, catalog: ContainerCatalog, sockets: TaskSockets, path: String?) throws {
        self.server = server
        self.catalog = catalog
        self.sockets = sockets
        own = try path.map { path in
            try SocketFile.requireFree(path)
            try ensureDirectory("/" + path.split(separator: "/").dropLast().joined(separator: "/"), mode: 0o755)
            return (path, try SocketFile.listen(at: path, mode: 0o660))
        }
    }

    private var log: Logger { catalog.backend.log }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            await withDiscardingTaskGroup { group in
                group.addTask { await serveTasks() }
                group.addTask { await reconnectContainers() }
                guard let own else { return }
                log.info("Docker API listening", metadata: ["socket": "\(own.path)"])
                group.addTask { await serve(own.socket, as: .root) }
                group.addTask { await catalog.follow() }
            }
        }
        // Docker may have replaced the file in the meantime.
        if let own, (try? SocketFile.requireFree(own.path)) != nil { unlink(own.path) }
    }

    private func serve(_ socket: Int32, as caller: Caller) async {
        do { try await server.serve(socket: socket, as: caller) } catch {
            log.error("cannot serve a Docker socket", metadata: ["for": "\(caller)", "error": "\(error)"])
        }
    }

    private func serveTasks() async {
        var served: [TaskID: Task<Void, Never>] = [:]
        var follower: Task<Void, Never>?
        for await change in sockets.changes {
            switch change {
            case .opened(let task, let socket, let caller):
                if served.isEmpty, own == nil { follower = Task { await catalog.follow() } }
                served[task] = Task { await serve(socket, as: caller) }
            case .closed(let task):
                served.removeValue(forKey: task)?.cancel()
                if served.isEmpty { follower?.cancel() }
            }
        }
        let running: [Task<Void, Never>] = Array(served.values) + [follower].compactMap { $0 }
        for task in running { task.cancel() }
        for task in running { await task.value }
    }

    /// A bind mount keeps the socket of the previous daemon, so each running container gets the new one mounted in its place.
    private func reconnectContainers() async {
        let backend: NodeBackend = catalog.backend
        while !Task.isCancelled {
            do {
                // The state may lack the newest tasks until the log has been replayed.
                while await !backend.isReady() { try await Task.sleep(for: .milliseconds(100)) }
                let tasks: [TaskRow] = try await backend.state.read { try $0.livingTasks(node: backend.identity.id) }
                    .filter { $0.spec.containers.contains { $0.options?.dockerSocket != nil } }
                for container in tasks.isEmpty ? [] : try await backend.effects.runtime.containers() {
                    if let row = tasks.first(where: { $0.id == container.task.pod }) {
                        try await reconnect(container, row)
                    }
                }
                return
            } catch {
                guard !Task.isCancelled else { return }
                log.warning(
                    "cannot restore the Docker sockets of containers; will retry", metadata: ["error": "\(error)"])
                try? await Task.sleep(for: .seconds(2))
            }
        }
    }

    private func reconnect(_ container: ObservedContainer, _ row: TaskRow) async throws {
        guard case .running(let pid) = container.state,
            let spec = row.spec.containers.dropFirst((container.task.memberIndex ?? -1) + 1).first,
            let socket = spec.options?.dockerSocket
        else { return }
        let path: String = try sockets.open(socket, for: container.task, app: row.app, service: spec.name)
        guard await catalog.backend.effects.runtime.info().kind == "containerd" else { return }
        let status: Int32 = await Thread.value { hm_replace_socket_mount(pid, path, socket.target) }
        guard status != 0 else { return }
        log.warning(
            "cannot restore the Docker socket of a container; restart its app",
            metadata: ["app": "\(row.app)", "task": "\(row.id)", "error": "\(errorText(status))"])
    }
}
