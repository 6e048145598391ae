// SPDX-License-Identifier: Apache-2.0
internal import ContainerNetwork
internal import ContainerRuntime
internal import DaemonSupport
internal import Images
internal import Logging
internal import Model
internal import NodeAgent
internal import SimulatedEffects
internal import Synchronization
internal import VolumeData
internal import Volumes

/// What acts on this machine, real or simulated. It stays while the node restarts in the same process.
struct NodeEffects: Sendable {
    var effects: Effects
    /// Through it the runtime finds images of other nodes.
    var images: NodeImages
    /// Starts the name server, unless it runs already.
    /// - Returns: its port; nil when there is none.
    var startNameServer: @Sendable () async throws -> UInt16?
    var shutdown: @Sendable () async -> Void

    /// Needs no running container runtime.
    static func volumesWithData(_ configuration: DaemonConfiguration) async throws -> Set<ObjectKey> {
        let directory = configuration.dataDirectory + "/volumes"
        if configuration.runtime == .simulated { return Set(try await SimulatedVolumes(directory: directory).list()) }
        return try await LocalVolumes(directory: directory).listWithData()
    }

    static func start(
        _ configuration: DaemonConfiguration, nodeName: String, _ log: Logger
    ) async throws -> NodeEffects {
        let images = NodeImages(log: log)
        switch configuration.runtime {
        case .simulated:
            return NodeEffects(
                effects: Effects(
                    runtime: SimulatedRuntime(elsewhere: { await images.search($0) }),
                    networking: SimulatedNetworking(),
                    volumes: SimulatedVolumes(directory: configuration.dataDirectory + "/volumes"),
                    names: SimulatedNames()),
                images: images, startNameServer: { nil }, shutdown: {})
        case .containerd:
            let volumes: LocalVolumes = LocalVolumes(directory: configuration.dataDirectory + "/volumes")
            do { try await volumes.discardAllStaged() } catch {
                log.warning("cannot delete the files of an unfinished restore or move", metadata: ["error": "\(error)"])
            }
            let runtime = try await ContainerdRuntime.start(
                ContainerdRuntimeConfiguration(
                    dataDirectory: configuration.dataDirectory, nodeName: nodeName,
                    containerdAddress: configuration.containerdAddress, registries: configuration.registries,
                    forbidsNewPrivileges: configuration.forbidsNewPrivileges,
                    elsewhere: { await images.search($0) }),
                logger: log)
            let names = LastingNames(dataDirectory: configuration.dataDirectory, log: log) {
                $0.begin(waiter: runtime.logProgram, shelter: runtime.shelter)
            }
            let untold: @Sendable ([IPv4Address]) -> Void = { addresses in
                let shown: String = addresses.prefix(10).map { "\($0)" }.joined(separator: ",")
                log.warning(
                    "the web proxy did not respond when replicas changed: it may keep connections to removed replicas",
                    metadata: ["addresses": "\(shown)"])
            }
            do {
                return NodeEffects(
                    effects: Effects(
                        runtime: runtime,
                        networking: try KernelNetworking(
                            dataDirectory: configuration.dataDirectory, webPorts: configuration.webPorts,
                            proxyUntold: untold, shelter: runtime.shelter),
                        volumes: FairVolumes(volumes),
                        names: names),
                    images: images,
                    startNameServer: { try await names.start() },
                    shutdown: {
                        await names.stop()
                        await runtime.shutdown()
                    })
            } catch {
                await runtime.shutdown()
                throw error
            }
        }
    }
}

/// Starts the effects once, in the background, for every run of the node in this process.
final class EffectsLoader: Sendable {
    private let loading = Mutex<Task<NodeEffects, any Error>?>(nil)

    /// Only the first call starts anything.
    func load(_ start: @escaping @Sendable () async throws -> NodeEffects) {
        loading.withLock { task in task = task ?? Task { try await start() } }
    }

    /// Waits until they have started.
    func value() async throws -> NodeEffects {
        guard let task = loading.withLock({ $0 }) else {
            throw DaemonError("the container runtime and network were never started")
        }
        return try await task.value
    }

    func shutdown() async {
        guard let task = loading.withLock({ $0 }), let effects = try? await task.value else { return }
        await effects.shutdown()
    }
}
