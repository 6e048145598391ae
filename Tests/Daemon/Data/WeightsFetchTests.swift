// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import Synchronization
import TestSupport
import Testing

import struct Store.WeightsSource

@testable import DaemonSupport
@testable import ModelWeights

/// Files of a model from a hub on loopback into a directory.
@Suite struct WeightsFetchTests {
    private static let large = Array(String(repeating: "weights\n", count: 1_000).utf8)
    private static let small = Array("{\"model_type\": \"test\"}\n".utf8)
    static let files = [
        WeightsFile(
            path: "sub/model.bin", sizeBytes: 8_000,
            digest: "sha256:7edd0c2dd63c26894c978aa36758a63f3f5ad6cb0e99b75aae1b77deea24e662"),
        WeightsFile(path: "config.json", sizeBytes: 23, digest: "git:6c2096e21ae474a475c870cd7c637f657f5628f0"),
    ]

    private static func content(_ request: TestHub.Request) -> [UInt8] {
        request.path.hasSuffix("config.json") ? small : large
    }

    /// Runs one fetch, with every pause noted and none made.
    private static func fetch(
        _ files: [WeightsFile] = Self.files, from hub: TestHub, into directory: TemporaryDirectory,
        token: String? = nil, copies: [String: [WeightsCopy]] = [:], asksHub: Bool = true,
        sharing: WeightsSharing? = nil, spanBytes: Int64 = 64 << 20, _ noted: Noted = Noted()
    ) async throws {
        try await WeightsFetch(
            source: WeightsSource(model: "a/m", endpoint: hub.url, revision: "main", commit: "c0ffee"),
            token: token.map { Secret($0) }, hub: .shared, folder: WeightsFolder(path: directory.path), node: "n1",
            count: { bytes, _ in noted.bytes.withLock { $0 += bytes } }, copies: copies, asksHub: asksHub,
            sharing: sharing, pause: { pause in noted.pauses.withLock { $0.append(pause) } },
            waiting: { reason, time in noted.desk.wait(for: time, with: Noted.volume, because: reason) },
            spanBytes: spanBytes
        ).run(files)
        expectEqual(noted.bytes.withLock { $0 }, files.reduce(0) { $0 + $1.sizeBytes }, "what is told adds up")
    }

    final class Noted: Sendable {
        let pauses = Mutex<[Duration]>([])
        let bytes = Mutex<Int64>(0)
        let desk = WeightsDesk()
        static let volume = ObjectKey(name: "m")
    }

    /// Of requests, for a hub that changes its mind.
    final class Count: Sendable {
        private let number = Mutex(0)
        var next: Int {
            number.withLock { number in
                number += 1
                return number
            }
        }
    }

    static func withHub(
        _ answer: @escaping @Sendable (TestHub.Request) -> TestHub.Reply,
        _ body: (TestHub, TemporaryDirectory) async throws -> Void
    ) async throws {
        let hub = try TestHub(answer)
        defer { hub.stop() }
        try await withTemporaryDirectory("hub") { try await body(hub, $0) }
    }

    private static func bytes(_ directory: TemporaryDirectory, _ path: String) -> [UInt8]? {
        FileManager.default.contents(atPath: directory.file(path)).map { Array($0) }
    }

    @Test func `files arrive whole, another host is not shown the token, and nothing is fetched twice`() async throws {
        let other = try TestHub { .file(Self.content($0), $0) }
        defer { other.stop() }
        try await Self.withHub { request in
            request.path.hasSuffix("config.json")
                ? .file(Self.small, request)
                : TestHub.Reply(status: 302, headers: ["Location": "\(other.url)/signed?key=1"])
        } _: { hub, directory in
            try await Self.fetch(from: hub, into: directory, token: "hf_secret")
            expectEqual(Self.bytes(directory, "sub/model.bin"), Self.large)
            expectEqual(Self.bytes(directory, "config.json"), Self.small)
            try expectEqual(
                FileManager.default.contentsOfDirectory(atPath: directory.path).sorted(), ["config.json", "sub"])
            #expect(hub.requests.allSatisfy { $0.headers["authorization"] == "Bearer hf_secret" })
            #expect(hub.requests.contains { $0.path == "/a/m/resolve/c0ffee/sub/model.bin" })
            #expect(other.requests.count == 1 && other.requests[0].headers["authorization"] == nil)

            try await Self.fetch(from: hub, into: directory)
            expectEqual(hub.requests.count, 2)
            expectEqual(other.requests.count, 1)
            // Of the right size, but something else.
            try directory.write(String(repeating: "x", count: 23), to: "config.json")
            try await Self.fetch(from: hub, into: directory)
            expectEqual(Self.bytes(directory, "config.json"), Self.small)
            expectEqual(hub.requests.count, 3)
            expectEqual(other.requests.count, 1)
        }
    }

    @Test func `a connection that breaks off goes on where it was`() async throws {
        try await Self.withHub { request in
            .file(Self.large, request, breaksAfter: (request.offset ?? 0) < 6_000 ? 3_000 : nil)
        } _: { hub, directory in
            try await Self.fetch([Self.files[0]], from: hub, into: directory)
            expectEqual(Self.bytes(directory, "sub/model.bin"), Self.large)
            expectEqual(hub.requests.map(\.offset), [nil, 3_000, 6_000])
        }
    }

    @Test func `a large file comes in spans, and each goes on where it broke off`() async throws {
        let seen = Mutex<Set<Int>>([])
        try await Self.withHub { request in
            let isFirst = seen.withLock { $0.insert(request.offset ?? 0).inserted }
            return .file(Self.large, request, breaksAfter: isFirst && request.offset == 3_000 ? 100 : nil)
        } _: { hub, directory in
            try await Self.fetch([Self.files[0]], from: hub, into: directory, spanBytes: 1_000)
            expectEqual(Self.bytes(directory, "sub/model.bin"), Self.large)
            expectEqual(
                hub.requests.compactMap(\.offset).sorted(),
                [
                    0, 1_000, 2_000, 3_000, 3_100, 4_000, 5_000, 6_000, 7_000,
                ])
        }
        // One that gives whole files only.
        try await Self.withHub { _ in
            TestHub.Reply(body: Self.large)
        } _: { hub, directory in
            try await Self.fetch([Self.files[0]], from: hub, into: directory, spanBytes: 1_000)
            expectEqual(Self.bytes(directory, "sub/model.bin"), Self.large)
        }
    }

    @Test func `what broke off in the middle of several spans goes on at the first gap`() async throws {
        let bytes = [UInt8]((0..<300_000).map { UInt8(truncatingIfNeeded: $0 / 7) })
        let file = WeightsFile(path: "big.bin", sizeBytes: 300_000, digest: nil)
        try await Self.withHub { request in
            // The second span never comes, the others do.
            request.offset != 100_000 ? .file(bytes, request) : TestHub.Reply(status: 403)
        } _: { hub, directory in
            await #expect(throws: HubFault.self) {
                try await Self.fetch([file], from: hub, into: directory, spanBytes: 100_000)
            }
            // Another one, since a request that was given up may reach the first at any time.
            let well = try TestHub { .file(bytes, $0) }
            defer { well.stop() }
            try await Self.fetch([file], from: well, into: directory, spanBytes: 1_000_000)
            expectEqual(Self.bytes(directory, "big.bin"), bytes)
            expectEqual(well.requests.count, 1)
        }
    }

    @Test func `a hub that gives no parts is asked for all of the file`() async throws {
        for status in [200, 416] {
            try await Self.withHub { request in
                guard request.offset != nil else {
                    return TestHub.Reply(body: Self.large, breaksAfter: 3_000)
                }
                return TestHub.Reply(status: status, body: status == 200 ? Self.large : [])
            } _: { hub, directory in
                if status == 200 {
                    try await Self.fetch([Self.files[0]], from: hub, into: directory)
                    expectEqual(Self.bytes(directory, "sub/model.bin"), Self.large)
                } else {
                    // It breaks off each time: with nothing gained in the end, that is said.
                    let fault = await #expect(throws: HubFault.self) {
                        try await Self.fetch([Self.files[0]], from: hub, into: directory)
                    }
                    expectEqual(fault?.isTransient, true)
                    expectEqual(hub.requests.count, WeightsFetch.triesMax)
                }
            }
        }
    }

    @Test func `what an earlier run left is gone on with, and fetched anew when it is damaged`() async throws {
        for isDamaged in [false, true] {
            let count = Count()
            try await Self.withHub { request in
                if count.next == 1 { return TestHub.Reply(status: 403) }
                return .file(Self.large, request, breaksAfter: request.offset == nil ? 5_000 : nil)
            } _: { hub, directory in
                let part = ".hivemind/\(WeightsPart.name(of: Self.files[0]))"
                try FileManager.default.createDirectory(
                    atPath: directory.file(".hivemind"), withIntermediateDirectories: false)
                let left = String(decoding: Self.large.prefix(1_000), as: UTF8.self)
                try directory.write(isDamaged ? String(left.reversed()) : left, to: part)
                await #expect(throws: HubFault.self) {
                    try await Self.fetch([Self.files[0]], from: hub, into: directory)
                }
                try await Self.fetch([Self.files[0]], from: hub, into: directory)
                expectEqual(Self.bytes(directory, "sub/model.bin"), Self.large)
                expectEqual(hub.requests.map(\.offset), [1_000, 1_000] + (isDamaged ? [nil, 5_000] : []))
            }
        }
    }

    @Test func `a file that is not what the list promises gets no name`() async throws {
        let wrong = Array(String(repeating: "WEIGHTS\n", count: 1_000).utf8)
        try await Self.withHub {
            .file(wrong, $0)
        } _: { hub, directory in
            let fault = await #expect(throws: HubFault.self) {
                try await Self.fetch([Self.files[0]], from: hub, into: directory)
            }
            expectEqual(fault?.message.contains("digest"), true)
            expectEqual(fault?.isTransient, false)
            expectEqual(Self.bytes(directory, "sub/model.bin"), nil)
        }
    }

    @Test func `what came with a fault that lasts goes, unless the model was whole there once`() async throws {
        let isGone = Mutex(false)
        let files = [Self.files[0], WeightsFile(path: "more/late.bin", sizeBytes: 5, digest: nil)]
        try await Self.withHub { request in
            guard request.path.hasSuffix("late.bin") else { return .file(Self.content(request), request) }
            return TestHub.Reply(status: isGone.withLock { $0 } ? 404 : 403)
        } _: { hub, directory in
            // As an earlier try leaves it.
            try await WeightsFolder(path: directory.path).markNew()
            _ = try directory.subdirectory("sub")
            try directory.write(String(decoding: Self.large, as: UTF8.self), to: "sub/model.bin")
            await #expect(throws: HubFault.self) { try await Self.fetch(files, from: hub, into: directory) }
            expectEqual(Self.bytes(directory, "sub/model.bin"), Self.large, "another token may bring the rest")
            isGone.withLock { $0 = true }
            await #expect(throws: HubFault.self) { try await Self.fetch(files, from: hub, into: directory) }
            #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path).isEmpty)

            try await Self.fetch([Self.files[0]], from: hub, into: directory)
            await #expect(throws: HubFault.self) { try await Self.fetch(files, from: hub, into: directory) }
            expectEqual(Self.bytes(directory, "sub/model.bin"), Self.large)
            #expect(!FileManager.default.fileExists(atPath: directory.file(".hivemind")))
        }
    }

    // MARK: - Other volumes

    /// What a directory has, as if it were another volume.
    private static func copies(
        in directory: TemporaryDirectory, of files: [WeightsFile] = Self.files, isForeign: Bool = false
    ) -> [String: [WeightsCopy]] {
        let folder = WeightsFolder(path: directory.path)
        var copies: [String: [WeightsCopy]] = [:]
        for file in files {
            let copy = WeightsCopy(place: "volume `v` on node `n2`", isForeign: isForeign) { offset in
                guard let content = try await folder.content(of: file) else { throw TestFailure("it is not there") }
                return WeightsFileSession(content, in: folder, at: offset)
            }
            copies[file.path] = [copy]
        }
        return copies
    }

    @Test func `what another volume has is not fetched, and damage does not spread`() async throws {
        try await Self.withHub {
            .file(Self.content($0), $0)
        } _: { hub, directory in
            let other = try directory.subdirectory("other")
            try await Self.fetch(from: hub, into: other)
            let before = hub.requests.count
            let first = try directory.subdirectory("first")
            try await Self.fetch(from: hub, into: first, copies: Self.copies(in: other))
            expectEqual(Self.bytes(first, "sub/model.bin"), Self.large)
            expectEqual(hub.requests.count, before)

            // Of the right size.
            try other.write(String(repeating: "x", count: 23), to: "config.json")
            let second = try directory.subdirectory("second")
            let damage = await #expect(throws: DamagedCopy.self) {
                try await Self.fetch(from: hub, into: second, copies: Self.copies(in: other), asksHub: false)
            }
            expectEqual(damage?.reason.message.contains("`config.json` is corrupt in volume `v`"), true)
            expectEqual(Self.bytes(second, "config.json"), nil)
            expectEqual(hub.requests.count, before)
            try await Self.fetch(from: hub, into: second, copies: Self.copies(in: other))
            expectEqual(Self.bytes(second, "config.json"), Self.small)
            expectEqual(hub.requests.count, before + 1)
        }
    }

    @Test func `files of another namespace are for whoever the hub gives them to`() async throws {
        let isOpen = Mutex(false)
        try await Self.withHub { request in
            isOpen.withLock { $0 } ? .file(Self.content(request), request) : TestHub.Reply(status: 403)
        } _: { hub, directory in
            let other = try directory.subdirectory("other"), own = try directory.subdirectory("own")
            _ = try other.subdirectory("sub")
            try other.write(String(decoding: Self.large, as: UTF8.self), to: "sub/model.bin")
            let copies = Self.copies(in: other, isForeign: true)
            await #expect(throws: HubFault.self) {
                try await Self.fetch([Self.files[0]], from: hub, into: own, copies: copies)
            }
            expectEqual(Self.bytes(own, "sub/model.bin"), nil)
            isOpen.withLock { $0 = true }
            let before = hub.requests.count
            try await Self.fetch([Self.files[0]], from: hub, into: own, copies: copies)
            expectEqual(Self.bytes(own, "sub/model.bin"), Self.large)
            expectEqual(hub.requests.dropFirst(before).map(\.last), [0], "one byte was asked for")
        }
    }

    @Test func `of two that want a file at the same time one fetches it, and the other takes it from there`()
        async throws
    {
        try await Self.withHub {
            .file(Self.content($0), $0)
        } _: { hub, directory in
            let desk = WeightsDesk()
            let volumes = [try directory.subdirectory("one"), try directory.subdirectory("two")]
            try await withThrowingTaskGroup(of: Void.self) { group in
                for (own, other) in [(volumes[0], volumes[1]), (volumes[1], volumes[0])] {
                    let sharing = WeightsSharing(desk: desk, leastBytes: 1_000) { file in
                        Self.copies(in: other)[file.path] ?? []
                    }
                    group.addTask { try await Self.fetch(from: hub, into: own, sharing: sharing) }
                }
                try await group.waitForAll()
            }
            for volume in volumes { expectEqual(Self.bytes(volume, "sub/model.bin"), Self.large) }
            expectEqual(hub.requests.count { $0.path.hasSuffix("model.bin") }, 1)
            #expect(!desk.isFetching(Self.files[0], from: hub.url))
        }
    }

    // MARK: - The disk

    @Test func `a disk has room for what is coming already, and is looked at again while files come`() async throws {
        let volume = ObjectKey(name: "v")
        try await Self.withHub { request in
            .file(Self.large, request, breaksAfter: request.offset == nil ? 3_000 : nil)
        } _: { hub, directory in
            /// - Parameter free: at each look, of 100,000 bytes.
            func fetch(_ free: [Int64], _ desk: WeightsDesk) async throws {
                let looks = Count()
                desk.begin(volume)
                defer { desk.end(volume) }
                try await WeightsFetch(
                    source: WeightsSource(model: "a/m", endpoint: hub.url, revision: "main", commit: "c0ffee"),
                    token: nil, hub: .shared, folder: WeightsFolder(path: directory.path), node: "n1",
                    count: { bytes, isNew in desk.add(bytes, to: volume, isNew: isNew) },
                    coming: { bytes in desk.coming(bytes, to: volume) }, pause: { _ in }, lookBytes: 1_000,
                    room: { DiskRoom(freeBytes: free[min(looks.next, free.count) - 1], totalBytes: 100_000) }
                ).run([Self.files[0]])
            }
            let busy = WeightsDesk(), other = ObjectKey(name: "other")
            busy.begin(other)
            _ = busy.coming(15_000, to: other)
            let early = await #expect(throws: Problem.self) { try await fetch([30_000], busy) }
            expectEqual(early?.code, .noSpace)
            #expect(hub.requests.isEmpty)
            expectEqual(busy.coming(nil, to: other), WeightsDesk.Coming(own: 15_000, others: 0))

            let late = await #expect(throws: Problem.self) { try await fetch([30_000, 7_000], WeightsDesk()) }
            expectEqual(late?.code, .noSpace)
            expectEqual(hub.requests.count, 1)
            #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path).isEmpty, "space is given back")

            _ = try directory.subdirectory(".hivemind")
            let part = ".hivemind/\(WeightsPart.name(of: Self.files[0]))"
            try directory.write(String(decoding: Self.large.prefix(1_000), as: UTF8.self), to: part)
            let resumed = await #expect(throws: Problem.self) { try await fetch([7_000], WeightsDesk()) }
            expectEqual(resumed?.code, .noSpace)
            expectEqual(hub.requests.count, 1)
            expectEqual(Self.bytes(directory, part)?.count, 1_000, "what is refused at once keeps what it had")
            try await fetch([30_000], WeightsDesk())
            expectEqual(Self.bytes(directory, "sub/model.bin"), Self.large)
        }
    }

    @Test func `a copy that the disk has no room for any more gives its space back`() async throws {
        try await withTemporaryDirectory("hub") { (own: TemporaryDirectory) async throws -> Void in
            // The first file is whole when the disk fills.
            try await WeightsFolder(path: own.path).markNew()
            try own.write(String(decoding: Self.small, as: UTF8.self), to: "config.json")
            let full = WeightsCopy(place: "volume `v` on node `n2`", isForeign: false) { _ in
                throw Problem(.noSpace, "the disk is full")
            }
            let copies: [String: [WeightsCopy]] = ["sub/model.bin": [full]]
            let fetch = WeightsFetch(
                source: WeightsSource(model: "a/m", endpoint: "", revision: "main", commit: "c0ffee"),
                token: nil, hub: .shared, folder: WeightsFolder(path: own.path), node: "n1", count: { _, _ in },
                copies: copies, asksHub: false, room: { DiskRoom(freeBytes: 90_000, totalBytes: 100_000) })
            let problem = await #expect(throws: Problem.self) { try await fetch.run(Self.files) }
            let left: [String] = try FileManager.default.contentsOfDirectory(atPath: own.path)
            expectEqual(problem?.code, .noSpace)
            #expect(left.isEmpty)
        }
    }

    @Test func `a web page in place of a file, and less than was promised, are refused at once`() async throws {
        let replies = [
            TestHub.Reply(headers: ["Content-Type": "text/html; charset=utf-8"], body: Self.large),
            TestHub.Reply(body: Array(Self.large.prefix(135))),
        ]
        for (reply, word) in zip(replies, ["HTML page", "135 bytes"]) {
            try await Self.withHub { _ in
                reply
            } _: { hub, directory in
                let fault = await #expect(throws: HubFault.self) {
                    try await Self.fetch([Self.files[0]], from: hub, into: directory)
                }
                expectEqual(fault?.message.contains(word), true, "\(String(describing: fault))")
                expectEqual(hub.requests.count, 1)
            }
        }
    }

    @Test func `a pointer of Git LFS is not taken for the file`() async throws {
        let oid = String(repeating: "7", count: 64)
        let text = "version https://git-lfs.github.com/spec/v1\noid sha256:\(oid)\nsize 8000\n"
        let file = WeightsFile(
            path: "model.safetensors", sizeBytes: 129, digest: "git:fceaaa5d34309f0a8c6c5c45ab8de893c834fac4")
        try await Self.withHub { request in
            TestHub.Reply.file(Array(text.utf8), request)
        } _: { hub, directory in
            let fault = await #expect(throws: HubFault.self) {
                try await Self.fetch([file], from: hub, into: directory)
            }
            expectEqual(fault?.isFinal, true)
            expectEqual(fault?.message.contains("LFS pointer"), true)
            #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path).isEmpty)
            try directory.write(text, to: file.path)
            let isWhole: Bool = try await WeightsFolder(path: directory.path).isWhole(file) { _ in }
            #expect(!isWhole)
        }
    }

    @Test(arguments: [416, 200, 206])
    func `a file that is shorter at the hub is given up, also when no length is said`(resumed: Int) async throws {
        let half: [UInt8] = Array(Self.large.prefix(4_000))
        try await Self.withHub { request in
            if request.offset == nil || resumed == 200 { return TestHub.Reply(body: half, isChunked: true) }
            if resumed == 416 { return TestHub.Reply(status: 416) }
            return TestHub.Reply(status: 206, headers: ["Content-Range": "bytes 0-3999/4000"], body: half)
        } _: { hub, directory in
            let fault = await #expect(throws: HubFault.self) {
                try await Self.fetch([Self.files[0]], from: hub, into: directory)
            }
            expectEqual(fault?.isFinal, true)
            expectEqual(fault?.message.contains("has only 4000 of 8000 bytes"), true)
            expectEqual(hub.requests.count, 2)
            let left = try FileManager.default.contentsOfDirectory(atPath: directory.path)
            #expect(left.isEmpty)
        }
    }

    @Test(arguments: [4_000, 8_000] as [Int64])
    func `a hub that gives smaller parts than were asked for is asked for the next at once`(spanBytes: Int64)
        async throws
    {
        try await Self.withHub { request in
            let first: Int = request.offset ?? 0
            let last: Int = first + 249
            return TestHub.Reply(
                status: 206, headers: ["Content-Range": "bytes \(first)-\(last)/8000"],
                body: Array(Self.large[first...last]))
        } _: { hub, directory in
            let noted = Noted()
            try await Self.fetch([Self.files[0]], from: hub, into: directory, spanBytes: spanBytes, noted)
            let pauses: [Duration] = noted.pauses.withLock { $0 }
            expectEqual(Self.bytes(directory, "sub/model.bin"), Self.large)
            expectEqual(hub.requests.count, 32)
            #expect(pauses.isEmpty)
        }
    }

    @Test func `a hub that asks for patience gets it, and one in trouble is tried a few times`() async throws {
        let count = Count()
        try await Self.withHub { request in
            count.next == 1
                ? TestHub.Reply(status: 429, headers: ["Retry-After": "70"]) : .file(Self.small, request)
        } _: { hub, directory in
            let noted = Noted()
            noted.desk.begin(Noted.volume)
            try await Self.fetch([Self.files[1]], from: hub, into: directory, noted)
            expectEqual(noted.pauses.withLock { $0 }, [.seconds(70)])
            expectEqual(noted.desk.work.first?.delay?.message.contains("70 s"), true, "whoever asks is told")
        }
        try await Self.withHub { _ in
            TestHub.Reply(status: 503)
        } _: { hub, directory in
            let fault = await #expect(throws: HubFault.self) {
                try await Self.fetch([Self.files[1]], from: hub, into: directory)
            }
            expectEqual(fault?.isTransient, true)
            expectEqual(hub.requests.count, WeightsFetch.triesMax)
        }
    }

    @Test(arguments: [#""resolvers";r=0;t=240"#, #""api";r=7;t=900, "resolvers"; r=0; t=240"#, #""pages";t=240"#])
    func `a download waits until the hub's rate limit resets`(header: String) async throws {
        let count = Count()
        try await Self.withHub { request in
            count.next == 1 ? TestHub.Reply(status: 429, headers: ["RateLimit": header]) : .file(Self.small, request)
        } _: { hub, directory in
            let noted = Noted()
            noted.desk.begin(Noted.volume)
            try await Self.fetch([Self.files[1]], from: hub, into: directory, noted)
            expectEqual(noted.pauses.withLock { $0 }, [.seconds(240)])
            expectEqual(noted.desk.work.first?.delay?.message.contains("240 s"), true)
        }
        expectEqual(HubClient.resetSeconds(["", #""a";r=0;t=-1"#, #""b";r=0;t=soon"#]), nil)
    }

    @Test func `a link in the volume leads nowhere`() async throws {
        try await Self.withHub {
            .file(Self.content($0), $0)
        } _: { hub, directory in
            let outside = try directory.subdirectory("outside"), volume = try directory.subdirectory("volume")
            try FileManager.default.createSymbolicLink(
                atPath: volume.file("sub"), withDestinationPath: outside.path)
            await #expect(throws: Problem.self) { try await Self.fetch([Self.files[0]], from: hub, into: volume) }
            #expect(try FileManager.default.contentsOfDirectory(atPath: outside.path).isEmpty)
        }
    }
}
