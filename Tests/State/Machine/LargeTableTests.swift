// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import Store
import TestSupport
import Testing

@Suite struct LargeTableTests {
    private func bytesReadByThisThread() throws -> Int {
        let file = try #require(FileHandle(forReadingAtPath: "/proc/thread-self/io"))
        let text = String(decoding: file.readDataToEndOfFile(), as: UTF8.self)
        let words = text.split { $0.isWhitespace }
        return try #require(Int(words[1]))
    }

    @Test func `a deploy reads no large row of another app`() throws {
        let directory = try TemporaryDirectory("large")
        defer { directory.remove() }
        let fixture = try StateFixture()
        func store(_ name: String, kilobytes: Int) throws {
            var service = ServiceSpec(name: "web", image: "web:1", replicas: 0)
            for number in 0..<kilobytes / 4 { service.labels["l\(number)"] = String(repeating: "a", count: 4_000) }
            let data = String(repeating: "a", count: kilobytes * 1_000)
            let config = PutConfig(config: ObjectKey(name: name), data: data, condition: .none)
            try expectEqual(fixture.refusal(StateFixture.put(name, [service])), nil)
            try expectEqual(fixture.refusal(.putConfig(config)), nil)
        }
        try store("large", kilobytes: 1_000)
        try fixture.rise()
        _ = try StateMachine(path: directory.file("s")).apply(fixture.log)
        try store("small", kilobytes: 4)
        let uncached = try StateMachine(path: directory.file("s"))
        let before = try bytesReadByThisThread()
        _ = try uncached.apply(fixture.log)
        let read = try bytesReadByThisThread() - before
        #expect(read > 4_096 && read < 900_000)
    }
}
