// SPDX-License-Identifier: Apache-2.0
import Expectations
import Logging
import TestSupport
import Testing

@testable import DaemonSupport
@testable import NodeMetrics

@Suite struct EscapingTests {
    @Test func `a label of a metric cannot leave its quotes`() {
        for value in HostileText.samples(1_000, with: ["\n", "\r\n"]) {
            var read: [UInt8] = [], bytes = MetricText.escaped(value).utf8.makeIterator()
            while let byte = bytes.next(), byte != 34, byte != 10 {
                let next = byte == 92 ? bytes.next() ?? 0 : byte
                read.append(byte == 92 && next == UInt8(ascii: "n") ? 10 : next)
            }
            expectEqual(read, Array(value.utf8), "\(value.debugDescription)")
        }
    }

    @Test func `a line after CR LF cannot choose its own priority in the journal`() {
        #expect(Journal.entries("a\r\n<0>b", .info).utf8.elementsEqual("<6>a\r\n<6><0>b\n".utf8))
    }
}
