// SPDX-License-Identifier: Apache-2.0

/// A bounded set that always admits the newcomer, for things that are cheap to get again, such as idle connections.
///
/// When it is full, the owner with the most items loses its oldest. A client that floods the pool only evicts its own items, and
/// cannot lock out another client that has the same address.
public struct EvictingPool<Item: Hashable & Sendable>: Sendable {
    public let capacity: Int
    /// Oldest first.
    private var items: [String: [(turn: UInt64, item: Item)]] = [:]
    private var owners: [Item: String] = [:]
    private var turn: UInt64 = 0

    public init(capacity: Int) { self.capacity = capacity }

    public var count: Int { owners.count }

    /// - Returns: the item that was evicted, if any.
    /// - Complexity: O(capacity) when the pool is full.
    public mutating func add(_ item: Item, of owner: String) -> Item? {
        remove(item)
        turn += 1
        items[owner, default: []].append((turn, item))
        owners[item] = owner
        guard owners.count > capacity else { return nil }
        let largest = items.values.max { one, other in
            one.count == other.count ? one[0].turn > other[0].turn : one.count < other.count
        }
        guard let evicted = largest?.first?.item else { return nil }
        remove(evicted)
        return evicted
    }

    public mutating func remove(_ item: Item) {
        guard let owner = owners.removeValue(forKey: item) else { return }
        items[owner]?.removeAll { $0.item == item }
        if items[owner]?.isEmpty == true { items[owner] = nil }
    }
}
