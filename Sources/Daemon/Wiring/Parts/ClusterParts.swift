// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import Builds
internal import ClusterAdmin
internal import ClusterMembership
internal import ContainerNetwork
internal import ContainerRuntime
internal import DaemonSupport
internal import Model
internal import NodeAgent
internal import NodeUpgrade
internal import Programs
internal import Replication
internal import Routes
internal import ServiceLifecycle
internal import Sessions

// The features that keep a node running, and in its cluster.
extension NodeParts {
    func containers() -> FeatureParts {
        TaskCall.register(with: calls, runtime: effects.runtime, seal: seal)
        NetworkCall.register(
            with: calls, networking: effects.networking, repair: backend.networkRepair)
        SessionCall.register(with: calls, runtime: effects.runtime, sessions: sessions)
        SessionRelay(backend, sessions: features.sessions).register(served: sessions)
        let transport: [any Service] = peers.map { [$0.transport] } ?? []
        return FeatureParts(
            services: transport + [
                publisher, backend.networkRepair, release, agent, node.coreFailure, node.restart,
                node.bootstrap(addresses), CertificateReload(transport: peers?.transport, log: log),
                MemoryTrimmer(state: state, log: log),
            ])
    }

    func upgrades() -> FeatureParts {
        let upgrades = UpgradeAgent(
            backend: backend, dataDirectory: dataDirectory, minHealthy: node.configuration.minHealthy,
            stopNode: { [restart = node.restart] in restart.request() })
        upgrades.register()
        return FeatureParts(
            services: [upgrades, upgrades.coordinator, supervisor(upgrades)],
            controllers: [LevelRaiser(core: core, state: state, log: log), TimeCorrection(core: core, log: log)])
    }

    private func supervisor(_ upgrades: UpgradeAgent) -> Supervisor {
        guard let runtime = effects.runtime as? ContainerdRuntime else {
            return Supervisor(node: id, core: core, log: log)
        }
        let daemon = SupervisedDaemon(upgrades) { [builder, served = sessions, open = features.sessions] in
            let (isServing, isOpen): (Bool, Bool) = (await served.isBusy, await open.isBusy)
            return builder.isBusy || isServing || isOpen
        }
        let programs: [(any SupervisedProgram)?] = [
            daemon, runtime.supervisedProgram, (effects.networking as? KernelNetworking)?.supervisedProxy,
        ]
        return Supervisor(node: id, core: core, programs: programs.compactMap(\.self), log: log)
    }

    func replication() -> FeatureParts {
        FeatureParts(services: [
            CoreService(
                core: core, transport: peers?.transport, compareInterval: node.configuration.compareInterval,
                snapshotInterval: node.configuration.snapshotInterval)
        ])
    }

    func membership() -> FeatureParts {
        JoinCall.register(with: calls, networking: effects.networking, own: addresses.endpoint)
        EncryptionCall.register(with: calls, networking: effects.networking, follower: peers?.follower)
        AddressCall.register(with: calls, transport: peers?.transport)
        var parts = FeatureParts()
        // A cluster that is a fixed list of peers has neither duties nor a follower.
        if let cluster = node.cluster, let peers, let duties = peers.duties, let follower = peers.follower {
            parts.controllers = [
                AuthorityRotation(core: core, log: log), FormerMembers(core: core, log: log), EncryptionSwitch(backend),
            ]
            parts.services = [
                duties, follower,
                AddressKeeper(
                    identity: node.identity, core: core, state: state, calls: calls, transport: peers.transport,
                    log: log),
                Succession(
                    cluster: cluster, own: id, dataDirectory: dataDirectory, core: core, state: state,
                    certificates: peers.transport.certificates,
                    restart: { [restart = node.restart] in restart.request() },
                    log: log),
            ]
        }
        parts.services.append(
            AddressRecorder(
                identity: node.identity, own: addresses.endpoint, core: core, state: state, calls: calls,
                networking: effects.networking, log: log))
        return parts
    }
}
