// SPDX-License-Identifier: Apache-2.0
internal import Logging
internal import Model
internal import Store

/// Temporary volumes of this node, for test restores and for the copies that backups read. The state does not know them.
struct ScratchVolumes: Sendable {
    enum Purpose: String, CaseIterable { case test = "test-restore-", snapshot = "snapshot-" }

    private static let namespace: String = "hivemind-scratch"
    /// Marks the names that this process has created.
    private static let run: String = "\(UInt32.random(in: 0...UInt32.max))-"

    let volumes: any VolumeDriver
    let log: Logger

    static func newKey(for purpose: Purpose) -> ObjectKey {
        ObjectKey(namespace: namespace, name: "\(purpose.rawValue)\(run)\(UInt32.random(in: 0...UInt32.max))")
    }

    static func isLeftover(_ key: ObjectKey) -> Bool {
        key.namespace == namespace
            && Purpose.allCases.contains { key.name.hasPrefix($0.rawValue) && !key.name.hasPrefix($0.rawValue + run) }
    }

    /// Deletes those of a daemon that was killed.
    func removeLeftovers(unknownTo state: StateMachine) async {
        do {
            for key in try await volumes.list() where Self.isLeftover(key) {
                if try await state.read({ try $0.volume(key) }) == nil { await remove(key) }
            }
        } catch { log.warning("cannot check for leftover scratch volumes", metadata: ["reason": "\(error)"]) }
    }

    /// Also works in a task that was cancelled.
    func remove(_ key: ObjectKey) async {
        do { try await Task { try await volumes.delete(key) }.value } catch {
            log.warning(
                "cannot delete a scratch volume; will retry", metadata: ["volume": "\(key)", "reason": "\(error)"])
        }
    }
}
