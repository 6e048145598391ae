// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model
internal import Store
internal import Synchronization

/// Lets volume views, `why` and metrics show standby copies without importing the module that keeps them.
package final class StandbyReports: Sendable {
    package typealias Source = @Sendable () async throws -> [ObjectKey: StandbyStatus]

    private let source: Mutex<Source?> = Mutex(nil)

    package func connect(_ source: Source?) { self.source.withLock { $0 = source } }

    package func all() async throws -> [ObjectKey: StandbyStatus] {
        guard let read = source.withLock({ $0 }) else { return [:] }
        return try await read()
    }
}

extension NodeBackend {
    func standbyFaults(where isAsked: (VolumeRow, StandbyStatus) -> Bool) async throws -> [WhyView.Item] {
        var items: [WhyView.Item] = []
        for (key, status) in try await standbys.all().sorted(by: { $0.key < $1.key }) where status.reason != nil {
            guard let volume = try await state.read({ try $0.volume(key) }), isAsked(volume, status) else { continue }
            items.append(WhyView.Item(about: "standby of volume \(key.name)", reason: status.reason))
        }
        return items
    }
}
