// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Logging
import Model
import Synchronization
import TestSupport
import Testing

@testable import ModelWeights

/// What is known of a hub that is silent.
@Suite struct HubReaderTests {
    private static let commit = String(repeating: "c0", count: 20)

    /// A hub that knows one model, until it answers with another status.
    private final class Moody: Sendable {
        let status = Mutex(200)
        let commit = Mutex(HubReaderTests.commit)

        func answer(_ request: TestHub.Request) -> TestHub.Reply {
            let status = status.withLock { $0 }
            guard status == 200 else { return TestHub.Reply(status: status) }
            let commit = commit.withLock { $0 }
            let model = #"{"id": "a/m", "sha": "\#(commit)", "siblings": [{"rfilename": "a", "size": 5}]}"#
            return TestHub.Reply(body: Array((request.path.contains("?search=") ? "[\(model)]" : model).utf8))
        }
    }

    private static func withHub(_ body: (Moody, TestHub, TemporaryDirectory) async throws -> Void) async throws {
        let moody = Moody()
        let hub = try TestHub { moody.answer($0) }
        defer { hub.stop() }
        try await withTemporaryDirectory("hub") { try await body(moody, hub, $0) }
    }

    private static func reader(
        _ hub: TestHub, _ directory: String, token: String? = nil, others: [HubCatalogue.Answer] = []
    ) throws -> HubReader {
        var client = HubClient.shared
        client.pause = { _ in }
        return HubReader(
            hub: try HubAddress(hub.url), token: token.map { Secret($0) }, client: client,
            catalogue: HubCatalogue(directory: directory), others: { _ in others },
            log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
    }

    @Test func `what was asked without a token is renewed after a day`() async throws {
        try await Self.withHub { moody, hub, directory in
            let reader = try Self.reader(hub, directory.file("own"))
            let main = reader.question("a/m", revision: "main")
            var answer = try await reader.find(main, takesOld: true).answer
            let later = answer.at + HubRenewer.ageMilliseconds
            #expect(HubRenewer.due([answer], now: answer.at).isEmpty)
            expectEqual(HubRenewer.due([answer], now: later), [main.hub])
            answer.question.token = "00"
            #expect(HubRenewer.due([answer], now: later).isEmpty)

            let next = String(repeating: "d1", count: 20)
            moody.commit.withLock { $0 = next }
            await HubRenewer(catalogue: reader.catalogue, log: reader.log).renew(main.hub)
            let kept = await reader.catalogue.find(main)
            expectEqual(kept?.model?.commit, next)
        }
    }

    @Test func `a silent hub is answered for, with the time it spoke last`() async throws {
        try await Self.withHub { moody, hub, directory in
            let reader = try Self.reader(hub, directory.file("own"))
            let search = reader.question("m"), main = reader.question("a/m", revision: "main")
            let first = try await reader.find(main, takesOld: true)
            #expect(try await reader.find(search, takesOld: true).answeredAt == nil && first.answeredAt == nil)

            moody.status.withLock { $0 = 503 }
            let found = try await reader.find(search, takesOld: true)
            #expect(found.isOld)
            expectEqual(found.answer.found?.map(\.model), ["a/m"])
            let old = try await reader.find(main, takesOld: true)
            expectEqual(old.answeredAt, first.answer.at)
            expectEqual(old.answer.model, first.answer.model)
            await #expect(throws: HubFault.self, "a branch may have moved") {
                try await reader.find(main, takesOld: false)
            }
            // Another node knows what this one was never asked.
            let other = try Self.reader(hub, directory.file("other"), others: [old.answer])
            try await expectEqual(other.find(main, takesOld: true).answer, old.answer)
        }
    }

    @Test func `a commit stays what it is, and what a hub refuses is forgotten`() async throws {
        try await Self.withHub { moody, hub, directory in
            let reader = try Self.reader(hub, directory.file("own"))
            let exact = reader.question("a/m", revision: Self.commit)
            _ = try await reader.find(exact, takesOld: false)
            moody.status.withLock { $0 = 503 }
            #expect(try await reader.find(exact, takesOld: false).isOld)
            moody.status.withLock { $0 = 404 }
            await #expect(throws: HubFault.self) { try await reader.find(exact, takesOld: true) }
            moody.status.withLock { $0 = 503 }
            await #expect(throws: HubFault.self) { try await reader.find(exact, takesOld: true) }
        }
    }

    @Test func `what was shown to the owner of a token is for nobody else`() async throws {
        try await Self.withHub { moody, hub, directory in
            let owner = try Self.reader(hub, directory.file("own"), token: "hf_a")
            let question = owner.question("a/m", revision: "main")
            _ = try await owner.find(question, takesOld: true)
            moody.status.withLock { $0 = 503 }
            #expect(try await owner.find(question, takesOld: true).isOld)
            for token in [nil, "hf_b"] {
                let reader = try Self.reader(hub, directory.file("own"), token: token, others: [])
                await #expect(throws: HubFault.self) {
                    try await reader.find(reader.question("a/m", revision: "main"), takesOld: true)
                }
            }
            let files = try FileManager.default.contentsOfDirectory(atPath: directory.file("own"))
            expectEqual(files.count, 1)
            #expect(try !directory.read("own/\(files[0])").contains("hf_a"))
        }
    }

    @Test func `what is kept is renewed, and a silent hub is not asked for each`() async throws {
        try await Self.withHub { moody, hub, directory in
            let reader = try Self.reader(hub, directory.file("own"))
            #expect(try await reader.refresh(nil).isEmpty)
            let first = try #require(try await reader.refresh(["a/m"]).first)
            #expect(first.isNew)
            expectEqual(first.commit, Self.commit)
            expectEqual(first.revision, "main")
            try await expectEqual(reader.refresh(nil).map(\.isNew), [false])
            moody.commit.withLock { $0 = "abcd" }
            try await expectEqual(reader.refresh(nil).map(\.commit), ["abcd"])
            moody.status.withLock { $0 = 503 }
            let before = hub.requests.count
            let views = try await reader.refresh((1...20).map { "a/m\($0)" })
            expectEqual(views.count, 20)
            #expect(views.allSatisfy { $0.reason != nil && $0.answeredAt == nil })
            expectEqual(hub.requests.count - before, 8 * HubClient.triesMax)
            await #expect(throws: Problem.self) { try await reader.refresh([]) }
        }
    }

    @Test func `so many answers are kept, and the oldest go`() async throws {
        try await withTemporaryDirectory("hub") { directory in
            let catalogue = HubCatalogue(directory: directory.file("hub"))
            let hub = try HubAddress(HubAddress.standard)
            for number in 0...HubCatalogue.answersMax {
                let question = HubCatalogue.Question(hub, "m\(number)", token: nil)
                try await catalogue.keep(
                    HubCatalogue.Answer(question: question, at: Timestamp(milliseconds: Int64(number)), found: []))
            }
            let kept = await catalogue.all()
            expectEqual(kept.count, HubCatalogue.answersMax)
            expectEqual(kept.first?.question.text, "m\(HubCatalogue.answersMax)")
        }
    }
}
