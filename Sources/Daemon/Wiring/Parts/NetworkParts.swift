// SPDX-License-Identifier: Apache-2.0
internal import Alerts
internal import AppManagement
internal import Backend
internal import ClusterAdmin
internal import ClusterDNS
internal import Controllers
internal import DaemonSupport
internal import Databases
internal import HTTPAPI
internal import Logging
internal import Model
internal import NIOPosix
internal import NodeDiscovery
internal import OIDCLogin
internal import Replication
internal import Secrets
internal import ServiceLifecycle
internal import WebRouting

// The features that bring requests to apps and to the API.
extension NodeParts {
    func web() -> FeatureParts {
        WebCall.register(with: calls, networking: effects.networking, obstacles: webObstacles)
        ReleaseCall.register(with: backend, publisher: publisher, web: webObstacles)
        return FeatureParts(
            services: [
                WebPublisher(
                    node: id, core: core, state: state, networking: effects.networking, seal: seal,
                    obstacles: webObstacles, log: log),
                RequestLogger(
                    node: id, core: core, networking: effects.networking, requests: requests, traces: metrics.traces,
                    log: log),
                WebWaker(backend: backend, log: log),
            ],
            controllers: [
                CertificateKeeper(core: core, state: state, seal: seal, calls: calls, log: log) { [backend] in
                    try await ZoneCall.waitForServers(backend)
                }
            ])
    }

    func discovery() -> FeatureParts {
        let zone = ZoneServer(backend, obstacles: webObstacles)
        zone.register()
        return FeatureParts(services: [DiscoveryService(backend: backend), zone])
    }

    func localAPI() -> FeatureParts {
        features.pageListener.serve(routes, node: backend)
        let server = APIServer(
            socketPath: node.configuration.socketPath, dataDirectory: dataDirectory, routes: routes, node: backend,
            logger: log, metrics: metrics,
            onListening: { [name = node.identity.name, path = node.configuration.socketPath] in
                SystemdNotice.send("READY=1\nSTATUS=node \(name) is running")
                Watchdog.probe(path)
            })
        return FeatureParts(
            services: [backend.acts, server, features.pageListener],
            controllers: [SessionKeeper(backend: backend), GrantSweeper(backend: backend)],
            alerts: [AlertWatcher.paced { [backend] _, _ in try await GrantReports(backend).grantAlerts() }])
    }

    /// Hivemind's API and Docker's, for the containers that may use them.
    func containerAPI() throws -> FeatureParts {
        let dockerServices: [any Service] = try docker.services(backend, routes, metrics, builder, features.logs)
        guard identities.socketPath.utf8.count <= SocketLock.pathBytesMax else {
            log.warning(
                "containers cannot use the API: the data directory path is too long",
                metadata: ["path": "\(identities.socketPath)"])
            return FeatureParts(services: dockerServices)
        }
        let services: [any Service] = [
            APIServer(
                socketPath: identities.socketPath, dataDirectory: dataDirectory, routes: routes, node: backend,
                logger: log, metrics: metrics, authentication: .container(identities, RateLimitedLogger(log))),
            try ReplicaSocket.server(backend, dataDirectory: dataDirectory),
            IdentityRenewer(
                node: id, state: state, proposals: core.proposals, runtime: effects.runtime, identities: identities,
                log: log),
        ]
        return FeatureParts(services: services + dockerServices)
    }

    func remoteAPI() -> FeatureParts {
        var services: [any Service] = [
            ProxiedAPI(backend, routes: routes, metrics: metrics, dataDirectory: dataDirectory)
        ]
        if let lone { services.append(lone) }
        guard let certificates = peers?.transport.certificates ?? lone?.certificates else {
            return FeatureParts(services: services)
        }
        let hosts: [IPv4Address] = backend.membership.endpoint?.local ?? []
        let own: [PeerAddress] =
            node.cluster?.api.map { api in hosts.map { PeerAddress(host: "\($0)", port: api.port) } } ?? []
        for address in ListenAddress.all(asked: node.configuration.listen, cluster: own) {
            services.append(
                TLSListener(
                    address: address, dataDirectory: dataDirectory, routes: routes, node: backend,
                    certificates: certificates, eventLoopGroup: MultiThreadedEventLoopGroup.singleton, logger: log,
                    limits: RequestLimits(), metrics: metrics))
        }
        return FeatureParts(services: services)
    }
}
