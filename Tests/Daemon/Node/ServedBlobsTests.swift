// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Raft
import Testing

@testable import Images
@testable import Replication

@Suite struct ServedBlobsTests {
    private static func digest(_ number: Int) -> String {
        let digits = String(number)
        return "sha256:" + String(repeating: "0", count: 64 - digits.count) + digits
    }

    private static func request(_ number: Int, offset: Int64 = 0, count: Int = 10) throws -> BlobRequest {
        try #require(BlobRequest(digest(number), at: offset, count: count))
    }

    @Test func `few blobs are read at a time, and one that nobody asks for any more leaves its place`() {
        var places = BlobSlots(silenceMax: .seconds(3))
        let start = ContinuousClock.now
        /// Whether member `number` gets a place, so many milliseconds later.
        func enter(_ number: Int, _ milliseconds: Int = 0) -> Bool {
            places.enter(reader(number), now: start + .milliseconds(milliseconds))
        }
        func reader(_ number: Int) -> BlobSlots.Reader {
            BlobSlots.Reader(member: MemberID(number), digest: Self.digest(1))
        }
        let all = Array(1...BlobSlots.count), other = BlobSlots.count + 1
        let first = all.filter { enter($0) }
        expectEqual(first, all)
        let early = enter(other)
        // Who is there goes on; the others have said nothing for too long.
        let goesOn = enter(1, 2_999), late = enter(other, 3_000)
        #expect(!early && goesOn && late)
        let next = all.dropFirst(2).filter { enter($0, 3_000) }
        expectEqual(next.count, all.count - 2)
        let none = enter(2, 3_000)
        places.leave(reader(1))
        let free = enter(2, 3_000)
        #expect(!none && free)
    }

    @Test func `a layer that many nodes download delays another layer by one second`() {
        var slots = BlobSlots()
        let start = ContinuousClock.now
        func enter(_ member: Int, layer: Int, after milliseconds: Int) -> Bool {
            slots.enter(
                .init(member: MemberID(member), digest: Self.digest(layer)), now: start + .milliseconds(milliseconds))
        }
        let large = (1...9).filter { enter($0, layer: 1, after: $0) }
        let other = [900, 1_100].map { enter(1, layer: 2, after: $0) }
        let resumed = [9, 1].filter { enter($0, layer: 1, after: 1_200) }
        expectEqual(large, Array(1...8))
        expectEqual(other, [false, true])
        expectEqual(resumed, [1])
    }

    @Test func `who finds no place is told so in time, and the end of a blob makes room`() async throws {
        let served = ServedBlobs(patience: .zero, slots: BlobSlots(silenceMax: .seconds(600)))
        let blob = [UInt8](0..<20)
        @Sendable func read(_ digest: String, _ offset: Int64, _ count: Int) -> [UInt8]? {
            digest == Self.digest(0) ? nil : Array(blob.dropFirst(Int(offset)).prefix(count))
        }
        for number in 1...BlobSlots.count {
            try await expectEqual(served.piece(Self.request(number), for: 1, read: read), [UInt8](0..<10))
        }
        let busy = await #expect(throws: Problem.self) {
            try await served.piece(Self.request(99), for: 1, read: read)
        }
        expectEqual(busy?.code, .busy)
        try await expectEqual(served.piece(Self.request(99, count: 21), for: 1, read: read)?.count, 20, "a document")
        try await expectEqual(served.piece(Self.request(1, offset: 15), for: 1, read: read), [UInt8](15..<20))
        try await expectEqual(served.piece(Self.request(0), for: 1, read: read), nil)
        try await expectEqual(served.piece(Self.request(1), for: 2, read: read)?.count, 10)
        let large = await #expect(throws: Problem.self) {
            try await served.piece(
                Self.request(1, count: ServedBlobs.pieceBytesMax + 1), for: 2, read: read)
        }
        expectEqual(large?.code, .badRequest)
    }

    @Test func `a request for a piece and its answer survive the way, parts of them do not`() throws {
        let request = PeerRequest.blob(try Self.request(3, offset: 1 << 40, count: 1 << 19))
        let bytes = request.encoded()
        expectEqual(PeerRequest(decoding: bytes), request)
        for length in 0..<bytes.count { expectEqual(PeerRequest(decoding: Array(bytes.prefix(length))), nil) }
        expectEqual(PeerReply.piece(PeerReply.encode(piece: nil)), .absent)
        expectEqual(PeerReply.piece(PeerReply.encode(piece: [])), .bytes([]))
        expectEqual(PeerReply.piece(PeerReply.encode(piece: [0, 1])), .bytes([0, 1]))
        // As a node answers that does not know the question, or has no place.
        expectEqual(PeerReply.piece([]), nil)
        expectEqual(BlobRequest("sha256:1", at: 0, count: 1), nil)
        expectEqual(BlobRequest(Self.digest(1), at: -1, count: 1), nil)
        expectEqual(BlobRequest(Self.digest(1), at: 0, count: 0), nil)
    }
}
