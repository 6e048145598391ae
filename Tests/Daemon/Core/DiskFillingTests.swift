// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@testable import Alerts
@testable import DaemonSupport

@Suite struct DiskFillingTests {
    /// A disk of 1000 GiB that is looked at once a minute, and the state that takes what is said of it.
    private struct Ground {
        var filling = DiskFilling()
        var known: Alert?
        var changes: [ChangeAlerts] = []

        mutating func look(_ minute: Int64, free: Int64) {
            let room = DiskRoom(freeBytes: free << 30, totalBytes: 1000 << 30)
            let now = Timestamp(milliseconds: 1_700_000_000_000 + minute * 60_000)
            guard let change = filling.next(room, node: "a", known: known, now: now) else { return }
            changes.append(change)
            known = change.present.first
        }
    }

    @Test func `a disk that fills is told with the hour it will be full`() {
        var ground = Ground()
        ground.look(0, free: 400)
        ground.look(10, free: 330)
        expectEqual(ground.known, nil, "one image is no trend")
        ground.look(20, free: 250)
        expectEqual(ground.known?.message.contains("run out of space at 2023-11-14T23:"), true)
        ground = Ground()
        ground.look(0, free: 250)
        expectEqual(ground.known, nil)
        ground.look(1, free: 50)
        expectEqual(ground.known?.message.contains("is 95% full"), true)
    }

    @Test func `a disk that stays near the threshold is one alert, until there is room for a while`() {
        var ground = Ground()
        for minute in Int64(0)..<120 { ground.look(minute, free: minute % 2 == 0 ? 90 : 110) }
        #expect(ground.changes.count == 1 && ground.known != nil, "\(ground.changes)")
        for minute in Int64(120)..<125 { ground.look(minute, free: 200) }
        #expect(ground.known != nil)
        for minute in Int64(125)..<140 { ground.look(minute, free: 200) }
        #expect(ground.changes.count == 2 && ground.known == nil, "\(ground.changes)")
    }

    @Test func `a daemon that begins anew goes on with what was said of its disk`() {
        var ground = Ground()
        for minute in Int64(0)...30 { ground.look(minute, free: 200 - minute) }
        ground.filling = DiskFilling()
        for minute in Int64(31)...60 { ground.look(minute, free: 200 - minute) }
        #expect(ground.changes.count == 1 && ground.known != nil, "\(ground.changes)")
    }

    @Test func `the hour it will be full follows how fast it fills, without an end between`() {
        var ground = Ground()
        for minute in Int64(0)...30 { ground.look(minute, free: 200 - minute) }
        let first = ground.known?.message
        #expect(first != nil && ground.changes.count == 1, "\(ground.changes)")
        for minute in Int64(31)...60 { ground.look(minute, free: 170) }
        #expect(ground.known != nil && ground.known?.message != first)
        #expect((2...5).contains(ground.changes.count), "not each minute: \(ground.changes)")
        #expect(ground.changes.allSatisfy { $0.over.isEmpty })
    }
}
