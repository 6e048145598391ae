// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import Archive

struct TarBlockTests {
    private func failure(_ stream: [UInt8]) -> String? {
        var rest = (stream + TestTar.end)[...]
        do throws(ArchiveError) {
            _ = try TarReader.find([]) { buffer in
                let piece = rest.prefix(buffer.count)
                buffer.copyBytes(from: piece)
                rest = rest.dropFirst(piece.count)
                return piece.count
            }
            return nil
        } catch {
            return error.message
        }
    }

    @Test(arguments: ["-5", "x", "9223372036854775807"])
    func `a stream with an invalid pax size is rejected`(size: String) {
        let stream = TestTar.pax(["size": size]) + TestTar.entry("a", [1])
        expectEqual(failure(stream), "invalid tar stream: corrupt pax header")
    }

    @Test func `a name may have 256 KiB`() {
        func stream(_ count: Int) -> [UInt8] {
            TestTar.pax(["path": String(repeating: "a", count: count)]) + TestTar.entry("a")
        }
        expectEqual(failure(stream(262_144)), nil)
        expectEqual(failure(stream(262_145)), "invalid tar stream: a file name is too long (262145 bytes)")
    }

    @Test func `the extensions of one member are limited in total`() {
        let pax = TestTar.pax(["comment": String(repeating: "a", count: 1_000_000)])
        let member = pax + TestTar.entry("a")
        expectEqual(failure(Array(repeatElement(member, count: 4).joined())), nil)
        let run = Array(repeatElement(pax, count: 3).joined()) + member
        expectEqual(failure(run)?.hasPrefix("invalid tar stream: a header is too large"), true)
    }

    @Test func `binary numbers are read, unless they are negative or too large`() throws {
        func header(_ field: [UInt8], at offset: Int) throws(TarFault) -> TarHeader? {
            var bytes = TestTar.entry("a")
            bytes.replaceSubrange(offset..<offset + field.count, with: field)
            guard let block = try TarBlock(bytes, verifiesChecksum: false) else { return nil }
            return try TarHeader(block, TarExtension())
        }
        try expectEqual(header([0x80, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0, 1], at: 124)?.size, 4 << 32 + 1)
        try expectEqual(header([0x80, 0, 0, 0, 1, 0, 0, 0], at: 108)?.user, 1 << 24)
        let sizes: [[UInt8]] = [
            [0xff, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1], [0x80, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1],
            [0x80, 0, 0, 0, 0x7f, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff],
        ]
        for size in sizes { #expect(throws: TarFault.numberOutOfRange) { try header(size, at: 124) } }
    }
}
