// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Glibc
package import HTTPAPI
internal import Logging
internal import Model
internal import NIOPosix
internal import Replication
internal import ServiceLifecycle
internal import Store

/// Serves the web UI and the API to this node's web proxy, from the moment that the cluster serves `hivemind.DOMAIN`.
package struct ProxiedAPI: Service {
    private let backend: NodeBackend
    private let routes: RouteTable
    private let metrics: APIMetrics
    private let dataDirectory: String

    package init(_ backend: NodeBackend, routes: RouteTable, metrics: APIMetrics, dataDirectory: String) {
        self.backend = backend
        self.routes = routes
        self.metrics = metrics
        self.dataDirectory = dataDirectory
    }

    /// A fault here must not stop the node.
    package func run() async throws {
        while await cancelWhenGracefulShutdown(waitUntilWanted) {
            do { try await serve() } catch {
                backend.log.error("cannot serve the web UI at the cluster domain", metadata: ["error": "\(error)"])
                await cancelWhenGracefulShutdown { try? await Task.sleep(for: .seconds(30)) }
            }
        }
    }

    /// - Returns: false if the node stops.
    @Sendable private func waitUntilWanted() async -> Bool {
        while !Task.isCancelled, !Task.isShuttingDownGracefully {
            let mark: StateMark = StateMark(backend.core.proposals)
            if (try? await backend.state.read { try $0.servedUIHost() }) != nil { return true }
            await mark.waitForChange()
            _ = await Clock.tick(every: .milliseconds(100))
        }
        return false
    }

    private func serve() async throws {
        let folder: String = "\(dataDirectory)/\(WebTable.daemonSocket.folder)"
        try ensureDirectory(String(folder[..<(folder.lastIndex(of: "/") ?? folder.endIndex)]), mode: 0o700)
        try ensureDirectory(folder, mode: 0o711)
        // The umask may have closed it to the proxy's user.
        chmod(folder, 0o711)
        try await APIServer(
            socketPath: "\(folder)/\(WebTable.daemonSocket.name)", dataDirectory: dataDirectory, routes: routes,
            node: backend, logger: backend.log, metrics: metrics,
            authentication: .proxy(SharedLogins(backend), RateLimitedLogger(backend.log))
        ).run()
    }
}
