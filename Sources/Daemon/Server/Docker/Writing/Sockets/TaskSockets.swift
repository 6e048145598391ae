// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Glibc
internal import HTTPAPI
package import Model
internal import NodeAgent
internal import Synchronization

/// The limited sockets of this node's containers. Each task has its own, so a connection needs no credentials.
package final class TaskSockets: SocketProvider {
    enum Change: Sendable {
        case opened(TaskID, socket: Int32, Caller)
        case closed(TaskID)
    }

    let changes: AsyncStream<Change>
    private let input: AsyncStream<Change>.Continuation
    private let directory: String
    private let tasks: Mutex<Set<TaskID>> = Mutex([])

    package init(dataDirectory: String) {
        directory = "\(dataDirectory)/docker-sockets"
        (changes, input) = AsyncStream.makeStream()
        removeIfPossible(directory)
    }

    package func open(_ socket: DockerSocket, for task: TaskID, app: ObjectKey, service: String) throws -> String {
        try tasks.withLock { tasks in
            guard !tasks.contains(task) else { return }
            // Any user in the container may connect, and no other user on the node.
            try ensureDirectory(directory, mode: 0o700)
            let folder: Int32 = Glibc.open(directory, O_RDONLY | O_CLOEXEC)
            guard folder >= 0 else { throw APIServerError.system("open", directory, errno) }
            defer { Glibc.close(folder) }
            // The real path may be longer than the 107 bytes of a socket address.
            let listener: Int32 = try SocketFile.listen(at: "/proc/self/fd/\(folder)/\(task)", mode: 0o666)
            let caller: Caller = Caller(
                kind: .task, name: service == app.name ? service : "\(app.name)/\(service)", token: task.raw,
                role: socket.access.role, namespace: app.namespace)
            tasks.insert(task)
            if case .terminated = input.yield(.opened(task, socket: listener, caller)) { Glibc.close(listener) }
        }
        return "\(directory)/\(task)"
    }

    package func close(for task: TaskID) {
        tasks.withLock { tasks in
            guard tasks.remove(task) != nil else { return }
            unlink("\(directory)/\(task)")
            input.yield(.closed(task))
        }
    }
}
