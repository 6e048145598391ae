// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model
package import ResourceAPI
package import Store

/// Selects resources, for a list and for the watch that follows it.
///
/// The command that changes a resource also appends to a replicated history. So every node reports the same changes
/// at the same indexes, and a client can resume on any of them.
package struct ResourceWatch: Sendable {
    package struct Page: Sendable {
        /// As JSON, which takes much less memory while it waits for a client.
        package var items: [String]
        /// All changes up to this index have been reported.
        package var index: UInt64
        package var hasMore: Bool
    }

    private static let smallBytesMax: Int = 12 << 10
    private static let pageMax: Int = 32
    private static let pageBytesMax: Int = 32 << 10

    private let definition: String
    private let namespace: String?
    private let name: String?
    private let selector: LabelSelector

    /// - Parameters:
    ///   - namespace: nil for all.
    ///   - name: nil for all.
    package init(_ definition: ResourceDefinition, namespace: String?, name: String? = nil, selector: LabelSelector) {
        self.definition = definition.name
        self.namespace = definition.scope == .cluster ? nil : namespace
        self.name = name
        self.selector = selector
    }

    /// Adds an entry to the history, and drops the oldest.
    static func appending(_ entry: JSONValue, as key: ResourceChangeKey) throws -> [ChangeRecords.Item] {
        let item = try ResourceRecords.changes.put(key, entry)
        guard item.value?.utf8.count ?? 0 > smallBytesMax else { return [item] }
        return [try ResourceRecords.changes.put(key, [:]), try ResourceRecords.largeChanges.put(key, entry)]
    }

    /// The current resources.
    /// - Parameter asEvents: wraps each in an event without an index.
    package func listing(_ view: StateView, asEvents: Bool) throws -> Page {
        let items = try view.mapResources(of: definition, namespace: namespace) { stored -> String? in
            let resource = stored.resource
            guard (name ?? resource.name) == resource.name, selector.matches(resource.labels) else { return nil }
            return (asEvents ? WatchEvent(.added, index: nil, object: resource.json).json : resource.json).jsonText
        }
        return Page(items: items, index: try view.meta().appliedIndex, hasMore: false)
    }

    /// - Throws: `compacted` if the history lacks changes after the index; `notFound` once the kind is deleted and all of
    ///   its changes have been reported.
    package func page(after index: UInt64, _ view: StateView) throws -> Page {
        let applied: UInt64 = try view.meta().appliedIndex
        let span: (count: Int, oldest: UInt64, newest: UInt64) = try view.span(ResourceRecords.changes)
        var compacted: Problem = Problem(
            .compacted, "the changes after index \(index) are not available",
            hint: "list the resources again, and watch from the index of that list")
        compacted.currentIndex = applied
        // An index beyond the state comes from another cluster, or from before a restore.
        guard index <= applied, try !view.hasDropped(ResourceRecords.changes, in: namespace, after: index) else {
            throw compacted
        }
        var changes: [(key: ResourceChangeKey, version: UInt64)] = []
        if span.newest > index {
            changes = try view.versions(
                ResourceRecords.changes, prefix: ResourceKey.prefix(definition, namespace), after: index)
        }
        if changes.isEmpty, try view.version(ResourceRecords.definitions, definition) == nil {
            throw Problem(
                .notFound, "the resource kind `\(definition)` was deleted", hint: "define it again before you watch it")
        }
        var items: [String] = []
        var bytes = 0
        for (count, change) in changes.enumerated() {
            if count >= Self.pageMax || bytes >= Self.pageBytesMax, change.version > changes[count - 1].version {
                return Page(items: items, index: changes[count - 1].version, hasMore: true)
            }
            guard name == nil || change.key.resource.name == name else { continue }
            var record = try view.get(ResourceRecords.changes, change.key)
            if record?.value == .object([:]) { record = try view.get(ResourceRecords.largeChanges, change.key) }
            guard let entry = record else { throw compacted }
            guard let text = try event(entry)?.json.jsonText else { continue }
            items.append(text)
            bytes += text.utf8.count
        }
        return Page(items: items, index: applied, hasMore: false)
    }

    /// A resource that starts or stops matching the selector is reported as added or deleted.
    private func event(_ record: StoredRecord<ResourceChangeKey, JSONValue>) throws -> WatchEvent? {
        let entry: JSONValue = record.value
        var resource: Resource = try Resource(entry["object"] ?? .null)
        resource.version = record.version
        var matchedBefore: Bool = false
        if case .object(let labels)? = entry["previousLabels"] {
            matchedBefore = selector.matches(labels.compactMapValues(\.text))
        }
        let matches: Bool = entry["type"]?.text != WatchEvent.Kind.deleted.rawValue && selector.matches(resource.labels)
        guard matches || matchedBefore else { return nil }
        return WatchEvent(
            matches ? (matchedBefore ? .modified : .added) : .deleted, index: record.version, object: resource.json)
    }
}
