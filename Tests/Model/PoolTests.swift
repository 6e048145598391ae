// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@Suite struct PoolTests {
    /// - Returns: how many slots the client got.
    private func fill(_ pool: inout SharedPool, _ client: SharedPool.Client) -> Int {
        var count = 0
        while pool.take(for: client) == nil { count += 1 }
        return count
    }

    @Test func `a token leaves slots for its namespace, and a namespace for the others`() {
        var pool = SharedPool(capacity: 512)
        let first = SharedPool.Client.user(group: "team", member: "a")
        expectEqual(fill(&pool, first), 96)
        expectEqual(fill(&pool, .user(group: "team", member: "b")), 32)
        expectEqual(pool.take(for: .user(group: "team", member: "c")), .share(held: 128))
        expectEqual(fill(&pool, .user(group: "shop", member: "d")), 96)
        pool.release(for: first)
        expectEqual(fill(&pool, first), 1)
    }

    @Test(arguments: [2, 4, 16, 256, 512])
    func `no number of users takes the reserve`(capacity: Int) {
        var pool = SharedPool(capacity: capacity)
        for number in 0..<capacity { _ = fill(&pool, .user(group: "\(number)", member: "a")) }
        expectEqual(pool.take(for: .user(group: "late", member: "a")), .full)
        expectEqual(fill(&pool, .administrator), max(1, capacity / 8))
        expectEqual(pool.count, capacity)
    }

    @Test func `one namespace gets the unreserved part of a limit, and many leave some for the next`() {
        let limit = SharedLimit(unreserved: 1_000, total: 10_000)
        var amounts: [Int] = []
        for _ in 0..<40 {
            let others: Int = amounts.reduce(0, +)
            var own = 0
            while limit.allows(own: own, used: others + own) { own += 1 }
            amounts.append(own)
        }
        expectEqual(amounts.prefix(3), [1_000, 818, 743])
        #expect(amounts.allSatisfy { $0 >= 20 })
    }

    @Test func `a namespace without a slot gets one while any is free`() {
        let limit = SharedLimit(unreserved: 2, total: 4)
        #expect(limit.allowsAnother(for: "a", among: ["a"]))
        #expect(!limit.allowsAnother(for: "a", among: ["a", "a"]))
        #expect(limit.allowsAnother(for: "c", among: ["a", "a", "b"]))
        #expect(!limit.allowsAnother(for: "d", among: ["a", "a", "b", "c"]))
    }

    @Test func `a flood evicts only its own items, oldest first`() {
        var pool = EvictingPool<Int>(capacity: 4)
        expectEqual(pool.add(0, of: "quiet"), nil)
        expectEqual((1...10).compactMap { pool.add($0, of: "flood") }, Array(1...7))
        expectEqual(pool.add(11, of: "other"), 8)
        pool.remove(0)
        expectEqual(pool.add(12, of: "other"), nil)
        expectEqual(pool.count, 4)
    }
}
