// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Model
internal import Programs

/// Gives each namespace a share of the threads of `LocalVolumes`, which rejects calls when all 64 are busy.
package struct FairVolumes: VolumeDriver {
    /// Longer than one deletion may take.
    private static let patience: Duration = .seconds(120)

    private let base: any VolumeDriver
    private let calls: FairSlots = FairSlots(of: "volume operations", slots: 40, perShare: 8)
    private let deletions: FairSlots = FairSlots(of: "volume deletions", slots: 8, perShare: 2)

    package init(_ base: any VolumeDriver) { self.base = base }

    package func list() async throws -> [ObjectKey] { try await base.list() }
    package func ensure(_ key: ObjectKey) async throws -> VolumeState { try await run(key, base.ensure) }
    package func markSeeded(_ key: ObjectKey) async throws { try await run(key, base.markSeeded) }
    package func stage(_ key: ObjectKey) async throws -> String { try await run(key, base.stage) }
    package func discardStaged(_ key: ObjectKey) async throws { try await run(key, base.discardStaged) }
    package func inspect(_ key: ObjectKey) async throws -> StoredData? { try await run(key, base.inspect) }
    package func usedBytes(_ key: ObjectKey) async throws -> Int64? { try await run(key, base.usedBytes) }
    package func delete(_ key: ObjectKey) async throws { try await run(key, in: deletions, base.delete) }

    package func replaceByStaged(_ key: ObjectKey, as label: DataLabel?) async throws {
        try await run(key) { try await base.replaceByStaged($0, as: label) }
    }

    package func label(_ key: ObjectKey, as label: DataLabel) async throws {
        try await run(key) { try await base.label($0, as: label) }
    }

    package func rename(_ key: ObjectKey, to name: String) async throws {
        try await run(key) { try await base.rename($0, to: name) }
    }

    package func setAside(_ key: ObjectKey, as name: String) async throws {
        try await run(key) { try await base.setAside($0, as: name) }
    }

    private struct Busy: ReasonError { var reason: Reason }

    private func run<Value>(
        _ key: ObjectKey, in slots: FairSlots? = nil, _ work: (ObjectKey) async throws -> Value
    ) async throws -> Value {
        let slot: FairSlots.Slot
        do { slot = try await (slots ?? calls).take(for: key.namespace, within: Self.patience) } catch let busy
            as Problem
        {
            throw Busy(reason: Reason(.volumeFailed, busy.detail, hint: "check the disk, then try again"))
        }
        defer { slot.release() }
        return try await work(key)
    }
}
