// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Logging
package import Model
package import Replication
package import Store

/// Looks at the directories of this node's volumes, so that the cluster learns of lost and returned data that nothing uses.
package struct VolumeWatcher: NodeLoop {
    private static let interval: Duration = .seconds(2)
    /// A container's start waits for a report.
    private static let deadline: Duration = .seconds(2)

    private let node: NodeID
    private let core: CoreOwner
    private let volumes: any VolumeDriver
    private let log: Logger

    /// - Parameter volumes: `IdentifiedVolumes`, or a driver on top of it.
    package init(node: NodeID, core: CoreOwner, volumes: any VolumeDriver, log: Logger) {
        (self.node, self.core, self.volumes, self.log) = (node, core, volumes, log)
    }

    package static func report(_ change: RecordVolumeData, to core: CoreOwner, log: Logger) async {
        guard core.isConfirmed.withLock({ $0 }) else { return }
        do { try await core.propose(.recordVolumeData(change), as: .duty("volume data"), deadline: deadline) } catch {
            log.debug(
                "cannot report the data of a volume yet",
                metadata: ["volume": "\(change.volume)", "reason": "\(failureText(error))"])
        }
    }

    package var pace: Pace { .state(every: Self.interval, core.proposals) }

    package func report(_ error: any Error) {
        log.debug("cannot check the volumes", metadata: ["reason": "\(failureText(error))"])
    }

    package func round() async throws -> Wake {
        guard core.isConfirmed.withLock({ $0 }) else { return .onTimer }
        let start = ContinuousClock.now
        let own: [VolumeRow] = try await core.state.read { [node] in try $0.volumes(on: node) }
        for volume in own where !volume.deleting {
            try Task.checkCancellation()
            do { try await check(volume) } catch let lost as LostData {
                log.warning("a volume has lost its data", metadata: ["reason": "\(lost.reason.message)"])
            } catch {
                log.debug(
                    "cannot check a volume", metadata: ["volume": "\(volume.key)", "reason": "\(failureText(error))"])
            }
        }
        // With many volumes, the checks take at most a twentieth of the time.
        let pause: Duration = min(.seconds(60), (ContinuousClock.now - start) * 20)
        if pause > Self.interval / 2 { try? await Task.sleep(for: pause) }
        return own.isEmpty ? .onWrite : .onTimer
    }

    /// `ensure` labels and reports. It would also create the directory of a volume that nothing has used yet.
    private func check(_ volume: VolumeRow) async throws {
        guard let data = volume.data else { return }
        let stored: StoredData? = try await volumes.inspect(volume.key)
        let isNews: Bool
        switch data.verdict(on: stored) {
        case .adopt: isNews = stored != nil
        case .found(let id): isNews = data.finding != .found(id: id)
        case .lost(.imported): isNews = false
        case .lost(let fault):
            // A database that is deployed again takes over the volumes that were lost while it was down.
            isNews = try await core.state.read { try fault != data.fault || $0.isRebuilt(volume) }
        }
        if isNews { _ = try await volumes.ensure(volume.key) }
    }
}
