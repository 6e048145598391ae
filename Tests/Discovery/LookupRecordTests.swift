// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import NIOCore
import Testing

@testable import Discovery

@Suite struct LookupRecordTests {
    private let now = NIODeadline.uptimeNanoseconds(1)

    @Test func `few names of an app are kept, few of all, and none for long`() {
        var record = LookupRecord()
        for client in UInt32(0)..<100 { record.apps[client] = ObjectKey(name: "app\(client)") }
        for number in 0..<100 { record.missed("n\(number)", by: 0, now: now) }
        expectEqual(record.failed(now: now).count, LookupRecord.missesOfAppMax)
        for number in UInt32(0)..<1_000 { record.missed("n\(number)", by: number % 100, now: now) }
        expectEqual(record.failed(now: now).count, LookupRecord.missesMax)
        #expect(record.failed(now: now + TimeAmount.minutes(11)).isEmpty)
    }

    @Test func `a repeated lookup keeps the time of the first`() {
        var record = LookupRecord()
        record.apps[7] = ObjectKey(name: "shop")
        for second in [Int64(0), 4] { record.missed("db.other", by: 7, now: now + TimeAmount.seconds(second)) }
        let failed = record.failed(now: now + TimeAmount.seconds(5))
        expectEqual(failed.map { [$0.firstAgeMilliseconds, $0.ageMilliseconds] }, [[5_000, 1_000]])
    }

    @Test func `one answer ends a row of failures`() {
        var record = LookupRecord()
        for isAnswered in [false, false, true, false] { record.asked(isAnswered: isAnswered, now: now) }
        let lookups = record.lookups(now: now)
        expectEqual(lookups.upstreamFailures, 3)
        expectEqual(lookups.failuresInRow, 1)
        expectEqual(record.lookups(now: now + TimeAmount.minutes(11)).failuresInRow, 0)
    }

    @Test func `only a question for the address of a host is kept`() {
        expectEqual(LookupRecord.hostName([2, 68, 66, 0, 0, 1, 0, 1]), "db")
        expectEqual(LookupRecord.hostName([1, 97, 1, 98, 0, 0, 1, 0, 1]), "a.b")
        expectEqual(LookupRecord.hostName([1, 97, 1, 98, 0, 0, 12, 0, 1]), nil)
        expectEqual(LookupRecord.hostName([1, 27, 0, 0, 1, 0, 1]), nil)
    }
}
