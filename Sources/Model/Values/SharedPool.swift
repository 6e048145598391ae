// SPDX-License-Identifier: Apache-2.0

/// Counts the slots of a resource that all clients share, such as streams, so that no client can take them all.
///
/// An eighth is reserved for administrators. A group gets at most a quarter, and stops while it holds as many slots as are still
/// free, so several busy groups still leave some for the next one.
public struct SharedPool: Sendable {
    public enum Client: Hashable, Sendable {
        /// May use every slot.
        case administrator
        /// - Parameters:
        ///   - group: shares one limit: a namespace, or a token that is bound to none.
        ///   - member: one token or container of the group. It cannot take the group's whole share.
        case user(group: String, member: String)
    }

    public enum Refusal: Hashable, Sendable {
        /// The client or its group holds this many slots, which is its share.
        case share(held: Int)
        case full
    }

    public let capacity: Int
    public private(set) var count = 0
    private var groups: [String: Int] = [:]
    private var members: [Client: Int] = [:]

    /// - Parameter capacity: at least 2, or only administrators get a slot.
    public init(capacity: Int) { self.capacity = capacity }

    /// - Returns: nil when the client got a slot. It must call `release` once for it.
    public mutating func take(for client: Client) -> Refusal? {
        guard count < capacity else { return .full }
        if case .user(let group, _) = client {
            let (ofGroup, own) = (groups[group] ?? 0, members[client] ?? 0)
            let share = max(1, capacity / 4), free = capacity - max(1, capacity / 8) - count
            guard own < share - share / 4 else { return .share(held: own) }
            guard ofGroup < min(share, free) else { return ofGroup == 0 ? .full : .share(held: ofGroup) }
            groups[group] = ofGroup + 1
            members[client] = own + 1
        }
        count += 1
        return nil
    }

    public mutating func release(for client: Client) {
        count -= 1
        guard case .user(let group, _) = client else { return }
        groups[group] = groups[group].flatMap { $0 > 1 ? $0 - 1 : nil }
        members[client] = members[client].flatMap { $0 > 1 ? $0 - 1 : nil }
    }
}
