// SPDX-License-Identifier: Apache-2.0
internal import AppManagement
internal import Backend
internal import Builds
internal import DaemonSupport
internal import DockerReading
internal import DockerWriting
internal import HTTPAPI
internal import ServiceLifecycle

/// Connects the modules that serve Docker's API. The agent and the runtime need two parts before the backend exists.
struct DockerWiring: Sendable {
    let sockets: TaskSockets
    let logins: ClientLogins = ClientLogins()
    private let configuration: DaemonConfiguration

    init(_ configuration: DaemonConfiguration) {
        self.configuration = configuration
        sockets = TaskSockets(dataDirectory: configuration.dataDirectory)
    }

    func services(
        _ backend: NodeBackend, _ table: RouteTable, _ metrics: APIMetrics, _ builder: Builder, _ logs: AppLogs
    ) throws
        -> [any Service]
    {
        let catalog: ContainerCatalog = ContainerCatalog(backend: backend)
        let routes: [DockerRoute] =
            ReadingRoutes.routes(catalog, logs: logs)
            + StorageRoutes.routes(catalog, logins: logins, builder: builder, configuration)
            + WritingRoutes.routes(catalog, socketPath: configuration.dockerSocketPath)
        let server: DockerServer = DockerServer(
            routes: routes, api: LocalAPI(routes: table, node: backend, metrics: metrics, logger: backend.log),
            node: backend, dataDirectory: configuration.dataDirectory, log: backend.log)
        return [
            try DockerService(server: server, catalog: catalog, sockets: sockets, path: configuration.dockerSocketPath)
        ]
    }
}
