// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Synchronization
import Testing

@testable import ContainerRuntime

@Suite struct ImageSourceTests {
    private static func source(
        _ read: @escaping @Sendable (_ digest: String, _ offset: Int64, _ count: Int) async throws -> [UInt8]?
    ) -> ImageSource {
        ImageSource(name: "a", image: HeldImage(digest: "", storedAt: Timestamp(milliseconds: 0)), read: read)
    }

    private static func blob(_ bytes: [UInt8], size: Int? = nil) -> Descriptor {
        Descriptor(mediaType: MediaType.ociLayer, digest: Digest.of(bytes), size: Int64(size ?? bytes.count))
    }

    private static func part(_ bytes: [UInt8], _ offset: Int64, _ count: Int) -> [UInt8] {
        Array(bytes.dropFirst(Int(offset)).prefix(count))
    }

    @Test(arguments: [0, 1, ImageSource.pieceBytes, 5 * ImageSource.pieceBytes + 17])
    func `a blob is handed over in order, a few pieces at a time, whatever order they come in`(size: Int) async throws {
        let bytes = (0..<size).map { UInt8(truncatingIfNeeded: $0 >> 9) }
        struct Reads {
            var begun = 0
            var underWay = 0
            var most = 0
        }
        let reads = Mutex(Reads())
        let source = Self.source { _, offset, count in
            reads.withLock { reads in
                reads.begun += 1
                reads.underWay += 1
                reads.most = max(reads.most, reads.underWay)
            }
            // The first one comes after the others that are asked for with it.
            let others = min(ImageSource.piecesAtOnce, (size + count - 1) / count)
            while offset == 0, reads.withLock({ $0.begun }) < others { await Task.yield() }
            reads.withLock { $0.underWay -= 1 }
            return Self.part(bytes, offset, count)
        }
        var got: [UInt8] = []
        try await source.stream(Self.blob(bytes)) { piece, end in
            got += piece
            expectEqual(end, Int64(got.count))
        }
        expectEqual(got, bytes)
        #expect(reads.withLock { $0.most } <= ImageSource.piecesAtOnce)
    }

    @Test func `a source that lacks a blob is told apart from one that fails or gives too little`() async throws {
        struct Broken: Error {}
        let bytes = [UInt8](repeating: 1, count: 100)
        func code(_ source: ImageSource, _ blob: Descriptor) async -> Reason.Code? {
            do { try await source.stream(blob) { _, _ in } } catch { return (error as? ImageError)?.reason.code }
            return nil
        }
        await expectEqual(code(Self.source { _, _, _ in nil }, Self.blob(bytes)), .imageNotFound)
        await expectEqual(code(Self.source { _, _, _ in throw Broken() }, Self.blob(bytes)), .nodeDown)
        let whole = Self.source { Self.part(bytes, $1, $2) }
        await expectEqual(code(whole, Self.blob(bytes, size: 101)), .digestMismatch)
    }

    @Test func `a copy resumes at the piece that failed`() async throws {
        struct Disconnected: Error {}
        let bytes = (0..<(5 * ImageSource.pieceBytes)).map { UInt8(truncatingIfNeeded: $0 >> 12) }
        let reads = Mutex([0, 0, 0, 0, 0])
        let source = Self.source { _, offset, count in
            try reads.withLock {
                $0[Int(offset) / count] += 1
                if Int(offset) / count == 3, $0[3] < 3 { throw Disconnected() }
            }
            return Self.part(bytes, offset, count)
        }
        var copy: [UInt8] = []
        try await source.retrying(for: .seconds(600), every: .zero).stream(Self.blob(bytes)) { piece, _ in copy += piece
        }
        expectEqual(copy, bytes)
        expectEqual(reads.withLock { $0 }, [1, 1, 1, 3, 1])

        let lost = Self.source { _, _, _ in throw Disconnected() }.retrying(for: .zero, every: .zero)
        let error = await #expect(throws: ImageError.self) { try await lost.stream(Self.blob(bytes)) { _, _ in } }
        expectEqual(error?.reason.code, .nodeDown)
    }

    @Test func `a document is read whole and checked, and has an end`() async throws {
        let bytes = (0..<(ImageSource.pieceBytes + 5)).map { UInt8(truncatingIfNeeded: $0) }
        let whole = Self.source { Self.part(bytes, $1, $2) }
        try await expectEqual(whole.document(Digest.of(bytes), bytesMax: bytes.count), bytes)
        try await expectEqual(Self.source { _, _, _ in nil }.document(Digest.of(bytes), bytesMax: 10), nil)
        await #expect(throws: ImageError.self) { try await whole.document(Digest.of([UInt8]()), bytesMax: bytes.count) }
        let endless = Self.source { _, _, count in [UInt8](repeating: 0, count: count) }
        await #expect(throws: ImageError.self) {
            try await endless.document(Digest.of([UInt8]()), bytesMax: ImageLimits.manifestBytesMax)
        }
    }

    @Test func `a namespace sees only its own pulls`() {
        let arrivals = Arrivals()
        let image = ScopedName(owner: "shop", name: "example.com/web:1").description
        _ = arrivals.begin("example.com/web:1", digest: "sha256:d", now: Timestamp(milliseconds: 1))
        let own = arrivals.begin(image, digest: "sha256:d", now: Timestamp(milliseconds: 2))
        expectEqual(arrivals.arrival(of: "sha256:d", for: "shop")?.turn, own)
        expectEqual(arrivals.arrival(of: "sha256:d", for: "blog"), nil)
    }

    @Test func `images on their way are listed in their order, the first of a digest goes first`() {
        let arrivals = Arrivals()
        let layer = Descriptor(mediaType: MediaType.ociLayer, digest: "sha256:l", size: 10)
        let second = arrivals.begin("b", digest: "sha256:d", now: Timestamp(milliseconds: 2))
        let first = arrivals.begin("a", digest: "sha256:d", now: Timestamp(milliseconds: 1))
        arrivals.expect([layer], first)
        arrivals.received(7, of: layer, first)
        expectEqual(arrivals.pulls.map(\.image), ["a", "b"])
        #expect(arrivals.pulls[0].receivedBytes == 7 && arrivals.pulls[0].sizeBytes == 10)
        expectEqual(arrivals.arrival(of: "sha256:d"), HeldImage.Arrival(turn: first, receivedBytes: 7))
        arrivals.end(first)
        expectEqual(arrivals.arrival(of: "sha256:d")?.turn, second)
        arrivals.end(second)
        #expect(arrivals.pulls.isEmpty)
        expectEqual(arrivals.arrival(of: "sha256:d"), nil)
    }
}
