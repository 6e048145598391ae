// SPDX-License-Identifier: Apache-2.0

/// Keys with their values, in the order they were written.
///
/// Most maps of a Compose file have a handful of keys, and comparing those is quicker than hashing; a long one, such as a
/// thousand services, gets an index.
public struct Mapping: Sendable {
    public typealias Entry = (key: String, value: Value)

    public private(set) var entries: [Entry] = []
    private var index: [String: Int] = [:]
    private static let unindexedMax = 12

    public init() {}

    /// - Parameter entries: with keys that differ.
    @inline(never) init(_ entries: [Entry]) {
        self.entries = entries
        if entries.count > Self.unindexedMax { reindex() }
    }

    public var isEmpty: Bool { entries.isEmpty }
    public var count: Int { entries.count }
    public var keys: [String] { @inline(never) get { entries.map(\.key) } }

    /// Setting nil takes the key away, which costs a pass over the map.
    ///
    /// Not inlined: the room asks for keys in hundreds of places, and the compiler would copy the search into each.
    public internal(set) subscript(_ key: String) -> Value? {
        @inline(never) get { position(of: key).map { entries[$0].value } }
        @inline(never) set {
            switch (position(of: key), newValue) {
            case (let position?, let value?): entries[position].value = value
            case (let position?, nil):
                entries.remove(at: position)
                if !index.isEmpty { reindex() }
            case (nil, let value?):
                entries.append((key, value))
                if !index.isEmpty {
                    index[key] = entries.count - 1
                } else if entries.count > Self.unindexedMax {
                    reindex()
                }
            case (nil, nil): break
            }
        }
    }

    /// Gives every value another form, or takes it away.
    @inline(never) func compactMapValues(_ change: (Entry) -> Value?) -> Mapping {
        Mapping(entries.compactMap { entry in change(entry).map { (entry.key, $0) } })
    }

    @inline(never) func sorted() -> Mapping {
        var sorted = self
        sorted.entries.sort { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }
        if !sorted.index.isEmpty { sorted.reindex() }
        return sorted
    }

    private func position(of key: String) -> Int? {
        index.isEmpty ? entries.firstIndex { $0.key == key } : index[key]
    }

    private mutating func reindex() {
        index.removeAll(keepingCapacity: true)
        index.reserveCapacity(entries.count)
        for position in entries.indices { index[entries[position].key] = position }
    }
}

extension Mapping: Hashable {
    /// Order says nothing.
    public static func == (one: Mapping, other: Mapping) -> Bool {
        one.count == other.count && one.entries.allSatisfy { other[$0.key] == $0.value }
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(entries.reduce(0) { $0 &+ $1.key.hashValue })
    }
}
