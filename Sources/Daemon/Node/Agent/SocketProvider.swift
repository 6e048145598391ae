// SPDX-License-Identifier: Apache-2.0
package import Model

/// Serves the sockets that containers get in place of Docker's.
package protocol SocketProvider: Sendable {
    /// Returns the path of the task's socket, which already accepts connections. Repeated calls return the same socket.
    func open(_ socket: DockerSocket, for task: TaskID, app: ObjectKey, service: String) throws -> String

    /// Closes the task's socket and its connections, if it has one.
    func close(for task: TaskID)
}
