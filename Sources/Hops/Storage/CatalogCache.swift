// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Synchronization

extension FeatureStore {
    /// Keeps a value that was computed from the catalog until any thread or process writes to the catalog.
    public func cached<T: Sendable>(_ key: String, make: () throws -> T) throws -> T {
        let version = try catalog.read { try Int64.fetchOne($0.cachedStatement(sql: "PRAGMA data_version")) } ?? 0
        if let item = cache.withLock({ $0.version == version ? $0.items[key] : nil }) as? T { return item }
        let item = try make()
        cache.withLock {
            if $0.version != version || $0.items.count >= 1000 { $0 = (version, [:]) }
            $0.items[key] = item
        }
        return item
    }
}
