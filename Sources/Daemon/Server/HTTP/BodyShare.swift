// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store
internal import Synchronization

/// An amount that each namespace may hold at a time. One token gets three quarters of it.
final class BodyBudget: Sendable {
    private struct Held {
        var groups: [String: Int] = [:]
        var members: [SharedPool.Client: Int] = [:]
    }

    private let capacity: Int
    private let patience: Duration
    private let held: Mutex<Held> = Mutex(Held())

    init(capacity: Int, patience: Duration) {
        self.capacity = capacity
        self.patience = patience
    }

    /// Waits until the amount fits. Any amount fits while the namespace holds nothing.
    /// - Throws: `busy`.
    func take(_ amount: Int, for caller: Caller) async throws {
        try await retry(for: patience) {
            guard tryTake(amount, for: caller.poolClient) else {
                throw Problem(
                    .busy, "\(caller) has reached its share of this node's memory for request bodies",
                    hint: "send fewer large requests at the same time, or use another node")
            }
        }
    }

    func release(_ amount: Int, for caller: Caller) {
        let client: SharedPool.Client = caller.poolClient
        guard amount > 0, case .user(let group, _) = client else { return }
        held.withLock { held in
            held.groups[group] = held.groups[group].flatMap { $0 > amount ? $0 - amount : nil }
            held.members[client] = held.members[client].flatMap { $0 > amount ? $0 - amount : nil }
        }
    }

    private func tryTake(_ amount: Int, for client: SharedPool.Client) -> Bool {
        guard case .user(let group, _) = client else { return true }
        return held.withLock { held in
            let (all, own): (Int, Int) = (held.groups[group] ?? 0, held.members[client] ?? 0)
            guard all == 0 || (all + amount <= capacity && own + amount <= capacity / 4 * 3) else { return false }
            held.groups[group] = all + amount
            held.members[client] = own + amount
            return true
        }
    }
}

/// Counts the body of one request against its caller's share of memory, until `release`.
///
/// Decoded JSON takes up to 30 times the size of its text, so the number of values has a budget too.
package final class BodyShare: Sendable {
    /// The limit on connections bounds bodies with fewer values.
    private static let fewValues: Int = 1_000
    private static let valuesMax: Int = 500_000

    /// Nil for a caller without a share.
    private let caller: Caller?
    private let smallBytes: Int
    private let bytes: BodyBudget
    private let values: BodyBudget
    private let heldBytes: Atomic<Int> = Atomic(0)
    private let heldValues: Atomic<Int> = Atomic(0)

    /// - Parameter smallBytes: a body up to this size never waits for `bytes`.
    init(of caller: Caller, smallBytes: Int, bytes: BodyBudget, values: BodyBudget) {
        // Webhooks have no namespace, and their slots bound them.
        self.caller = caller.kind == .anybody || caller.shareName == nil ? nil : caller
        self.smallBytes = smallBytes
        self.bytes = bytes
        self.values = values
    }

    deinit { release() }

    /// Call for each piece. A large body waits once, for its whole size, so that no two bodies wait for each other.
    /// - Parameter total: the declared size, or else the largest possible one.
    /// - Throws: `busy`.
    package func grow(to size: Int, of total: Int) async throws {
        guard let caller, size > smallBytes, heldBytes.load(ordering: .relaxed) == 0 else { return }
        try await bytes.take(total, for: caller)
        heldBytes.store(total, ordering: .relaxed)
    }

    /// Call with the complete body, before it is decoded.
    /// - Throws: `busy` or `payloadTooLarge`.
    package func admit(_ body: some Collection<UInt8>, isJSON: Bool) async throws {
        guard let caller else { return }
        let held: Int = heldBytes.load(ordering: .relaxed)
        if held > body.count {
            heldBytes.store(body.count, ordering: .relaxed)
            bytes.release(held - body.count, for: caller)
        }
        guard isJSON, body.count > Self.fewValues else { return }
        let count: Int = body.withContiguousStorageIfAvailable { Self.valueCount(in: $0) } ?? body.count
        guard count <= Self.valuesMax else {
            throw Problem(
                .payloadTooLarge, "the request body has more than \(Self.valuesMax) JSON values",
                hint: "send a smaller body")
        }
        guard count > Self.fewValues else { return }
        try await values.take(count, for: caller)
        heldValues.store(count, ordering: .relaxed)
    }

    package func release() {
        guard let caller else { return }
        bytes.release(heldBytes.exchange(0, ordering: .relaxed), for: caller)
        values.release(heldValues.exchange(0, ordering: .relaxed), for: caller)
    }

    /// Counts the commas and opening brackets outside strings.
    private static func valueCount(in text: UnsafeBufferPointer<UInt8>) -> Int {
        var (count, isInString, isEscaped): (Int, Bool, Bool) = (0, false, false)
        for byte in text {
            // JSON in UTF-16 or UTF-32 has zeros, and any of its bytes can look like a quote.
            if byte == 0 { return text.count / 2 }
            if isEscaped {
                isEscaped = false
            } else if byte == UInt8(ascii: "\"") {
                isInString.toggle()
            } else if isInString {
                isEscaped = byte == UInt8(ascii: "\\")
            } else if byte == UInt8(ascii: ",") || byte == UInt8(ascii: "[") || byte == UInt8(ascii: "{") {
                count += 1
            }
        }
        return count
    }
}

extension LocalAPI {
    /// For a request of another protocol.
    package func bodyShare(of caller: Caller) -> BodyShare { metrics.pools(limits).bodyShare(of: caller) }
}
