// SPDX-License-Identifier: Apache-2.0

/// Decides which request runs next, so that the slow servers of one share do not delay the requests of another.
///
/// One share may use all ordinary slots. While they are in use, the shares that have few requests get reserved slots.
struct TransferQueue<Item: Sendable>: Sendable {
    /// For one share. All shares together may have four times as many.
    static var waitingMax: Int { 1024 }
    private static var reserved: Int { 64 }

    private let slots: Int
    private var waiting: [(share: String, item: Item)] = []
    private var waitingByShare: [String: Int] = [:]
    private var running: [String: Int] = [:]
    private(set) var runningCount: Int = 0

    init(slots: Int) { self.slots = max(1, slots) }

    /// - Returns: false if too many requests wait.
    mutating func add(_ item: Item, for share: String) -> Bool {
        let own: Int = waitingByShare[share] ?? 0
        guard own < Self.waitingMax, own == 0 || waiting.count < 4 * Self.waitingMax else { return false }
        waiting.append((share, item))
        waitingByShare[share] = own + 1
        return true
    }

    /// The oldest request of the share that has the fewest running, if it may run now. Call `finish` with its share when it has ended.
    mutating func start() -> (share: String, item: Item)? {
        guard let fewest: Int = waitingByShare.keys.map({ running[$0] ?? 0 }).min(), mayStart(beside: fewest),
            let index = waiting.firstIndex(where: { running[$0.share] ?? 0 == fewest })
        else { return nil }
        let next = waiting.remove(at: index)
        waitingByShare[next.share] = waitingByShare[next.share].flatMap { $0 > 1 ? $0 - 1 : nil }
        running[next.share, default: 0] += 1
        runningCount += 1
        return next
    }

    mutating func finish(_ share: String) {
        running[share] = running[share].flatMap { $0 > 1 ? $0 - 1 : nil }
        runningCount -= 1
    }

    private func mayStart(beside own: Int) -> Bool {
        if runningCount < slots { return true }
        return runningCount < slots + Self.reserved && own < min(slots, max(2, slots / 4))
    }
}
