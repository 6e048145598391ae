// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import DaemonSupport
internal import DockerReading
internal import Images
internal import Model

/// This node's build caches for `docker system df` and `docker builder prune`. Each cache counts as one record.
struct DockerBuildCache: Sendable {
    let caches: BuildCaches

    func records(_ request: DockerRequest) async -> JSONValue {
        let entries = visible(to: request)
        let sizes = await caches.sizes(of: entries)
        return .array(
            entries.map { entry in
                [
                    "ID": .text(entry.name), "Type": "regular", "Description": .text(Self.description(of: entry)),
                    "InUse": .bool(entry.isBuilding), "Shared": false, "Size": .integer(sizes[entry.name] ?? 0),
                    "CreatedAt": .text(entry.lastUse.description), "LastUsedAt": .text(entry.lastUse.description),
                    "UsageCount": 1,
                ]
            })
    }

    /// Deletes the least recently used caches first.
    func prune(_ request: DockerRequest) async throws -> JSONValue {
        let isSelected = try Self.selection(of: request)
        // API 1.48 renamed `keep-storage`.
        let limits = try ["keep-storage", "reserved-space", "max-used-space"].compactMap(request.integer)
        let entries = visible(to: request).sorted(on: \.lastUse)
        let sizes = await caches.sizes(of: entries)
        let keptBytes = Int64(limits.max() ?? 0)
        let totalBytes = sizes.values.reduce(0, +)
        var deleted: [JSONValue] = []
        var freedBytes: Int64 = 0
        for entry in entries where isSelected(entry) && (keptBytes <= 0 || totalBytes - freedBytes > keptBytes) {
            guard await caches.remove(entry) else { continue }
            deleted.append(.text(entry.name))
            freedBytes += sizes[entry.name] ?? 0
        }
        return ["CachesDeleted": .array(deleted), "SpaceReclaimed": .integer(freedBytes)]
    }

    private func visible(to request: DockerRequest) -> [BuildCaches.Entry] {
        caches.entries().filter { request.isVisible($0.namespace ?? "") }
    }

    /// A filter for a part of a cache, such as `type=exec.cachemount`, selects nothing.
    private static func selection(of request: DockerRequest) throws -> (BuildCaches.Entry) -> Bool {
        let filters = try request.filters([
            "until", "unused-for", "id", "parent", "type", "description", "inuse", "shared", "private", "label",
            "label!",
        ])
        let now = Clock.now()
        let before = try ["until", "unused-for"].compactMap { try filters.time($0, now: now) }.min()
        let matchesID = try filters.pattern("id")
        let matchesDescription = try filters.pattern("description")
        let matchesAll =
            filters.allows(labels: [:]) && filters.allows("type") { $0 == "regular" }
            && ["parent", "inuse", "shared"].allSatisfy { filters[$0].isEmpty }
        return { entry in
            matchesAll && matchesID(entry.name) && matchesDescription(description(of: entry))
                && before.map { entry.lastUse < $0 } ?? true
        }
    }

    private static func description(of entry: BuildCaches.Entry) -> String {
        entry.namespace.map { "builds of namespace \($0)" } ?? "builds of an earlier version"
    }
}
