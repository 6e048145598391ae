// SPDX-License-Identifier: Apache-2.0
package import Model

/// A driver around another one, which gets the calls that the layer does not implement.
package protocol VolumeDriverLayer: VolumeDriver {
    var base: any VolumeDriver { get }
}

extension VolumeDriverLayer {
    package func markSeeded(_ key: ObjectKey) async throws { try await base.markSeeded(key) }
    package func stage(_ key: ObjectKey) async throws -> String { try await base.stage(key) }
    package func inspect(_ key: ObjectKey) async throws -> StoredData? { try await base.inspect(key) }
    package func label(_ key: ObjectKey, as label: DataLabel) async throws { try await base.label(key, as: label) }
    package func discardStaged(_ key: ObjectKey) async throws { try await base.discardStaged(key) }
    package func delete(_ key: ObjectKey) async throws { try await base.delete(key) }
    package func rename(_ key: ObjectKey, to name: String) async throws { try await base.rename(key, to: name) }
    package func setAside(_ key: ObjectKey, as name: String) async throws { try await base.setAside(key, as: name) }
    package func list() async throws -> [ObjectKey] { try await base.list() }
    package func usedBytes(_ key: ObjectKey) async throws -> Int64? { try await base.usedBytes(key) }
}
