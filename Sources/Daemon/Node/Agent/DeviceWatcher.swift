// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
package import Logging
package import Model
package import Replication
internal import ServiceLifecycle
package import Store

/// A runtime whose containers can have devices of the node.
package protocol DeviceFinding: Sendable {
    func devices() async -> [NodeDevice]
    /// Why containers cannot have some that the node has; nil when they can.
    func hiddenDevices() async -> Reason?
}

extension ContainerdRuntime: DeviceFinding {}

/// Tells the cluster which platform and devices this node has, whenever that has changed.
package struct DeviceWatcher: Service {
    /// Two looks and the way through the log stay below half a minute.
    package static let interval = Duration.seconds(10)
    /// Until the state knows this node.
    static let firstInterval = Duration.seconds(1)

    package let node: NodeID
    package let core: CoreOwner
    package let state: StateMachine
    package let runtime: any DeviceFinding
    package let log: Logger

    package init(node: NodeID, core: CoreOwner, state: StateMachine, runtime: any DeviceFinding, log: Logger) {
        self.node = node
        self.core = core
        self.state = state
        self.runtime = runtime
        self.log = log
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            var sightings = DeviceSightings()
            while true {
                var pause = Self.interval
                do { if try await !look(&sightings) { pause = Self.firstInterval } } catch {
                    log.debug("cannot report the devices of this node", metadata: ["error": "\(error)"])
                }
                do { try await Task.sleep(for: pause) } catch { return }
            }
        }
    }

    /// - Returns: whether the state can know of devices.
    private func look(_ sightings: inout DeviceSightings) async throws -> Bool {
        let (row, known) = try await state.read { view in
            (try view.node(node), try view.devices(of: node)[node] ?? [])
        }
        guard let row else { return false }
        let devices = sightings.next(await runtime.devices(), known: known)
        guard devices != known || row.platform != NodePlatform.own else { return true }
        let report = RecordDevices(node: node, devices: devices, platform: NodePlatform.own)
        try await core.propose(.recordDevices(report), as: .duty("devices"), deadline: .seconds(5))
        guard devices != known else { return true }
        log.notice(
            "the devices of this node changed",
            metadata: ["devices": "\(devices.map(\.name).joined(separator: ", "))"])
        return true
    }
}

/// What is to be believed of one look after the other. Pure.
///
/// A device is gone when it is missing twice in a row: after a boot, and while a file is written, specifications are not there for a
/// moment.
struct DeviceSightings: Sendable {
    private var missing: Set<String> = []

    /// - Parameter known: what the cluster was told.
    /// - Returns: what it is to know now.
    mutating func next(_ found: [NodeDevice], known: [NodeDevice]) -> [NodeDevice] {
        let names = Set(found.flatMap(\.names))
        let gone = known.filter { names.isDisjoint(with: $0.names) }
        let kept = gone.filter { !missing.contains($0.name) }
        missing = Set(gone.map(\.name))
        return Array((found.sorted().prefix(RecordDevices.devicesMax) + kept).sorted().prefix(RecordDevices.devicesMax))
    }
}
