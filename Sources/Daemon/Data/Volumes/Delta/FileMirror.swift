// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc

/// Makes the content of one file equal to that of another, with a reflink or by writing the parts that differ.
struct FileMirror {
    /// The allocator maps larger blocks each time, which makes a comparison four times as slow.
    private static let chunkBytes: Int = 64 << 10
    /// SEEK_DATA and SEEK_HOLE, which Swift does not see.
    private static let seekData: Int32 = 3
    private static let seekHole: Int32 = 4

    /// The space that the copy needs without a reflink, so that one that cannot fit fails before it fills the disk.
    let expectedBytes: Int
    /// Throws to cancel the work.
    let check: () throws -> Void

    /// If `source` changes meanwhile, the result is a mixture that a later call corrects.
    func update(_ copy: OpenFile, from source: OpenFile) throws {
        defer { withExtendedLifetime((copy, source)) {} }
        let size: Int = try source.status().size
        // The kernel rejects a reflink that ends inside a longer file.
        if try copy.status().size > size { try checked(ftruncate(copy.raw, size), "resize a file in the copy") }
        if size == 0 || hm_clone_file(source.raw, copy.raw) == 0 { return }
        if expectedBytes > 0 { try copy.requireSpace(expectedBytes) }
        let known: Int = try copy.status().size
        if known != size { try checked(ftruncate(copy.raw, size), "resize a file in the copy") }
        var offset: Int = 0
        while offset < size {
            let data: Range<Int> = Self.data(in: source, from: offset, size: size)
            if offset < data.lowerBound, Self.data(in: copy, from: offset, size: size).lowerBound < data.lowerBound {
                let result: Int32 = hm_punch_hole(copy.raw, Int64(offset), Int64(data.lowerBound - offset))
                // Without holes, the zeros are written.
                if result != 0 { try write(offset..<data.lowerBound, to: copy, from: source, known: known) }
            }
            try write(data, to: copy, from: source, known: known)
            offset = data.upperBound
        }
    }

    /// - Parameter known: the copy has content of an earlier call up to this offset.
    private func write(_ range: Range<Int>, to copy: OpenFile, from source: OpenFile, known: Int) throws {
        for offset in stride(from: range.lowerBound, to: range.upperBound, by: Self.chunkBytes) {
            try check()
            let bytes: [UInt8] = try source.read(min(Self.chunkBytes, range.upperBound - offset), at: offset)
            if offset < known {
                let old: [UInt8] = try copy.read(bytes.count, at: offset)
                if old.count == bytes.count, memcmp(old, bytes, bytes.count) == 0 { continue }
            }
            try copy.requireSpace(bytes.count)
            try copy.write(bytes[...], at: offset)
        }
    }

    /// The next part of a file that is not a hole; empty and at `size` if there is none.
    static func data(in file: OpenFile, from offset: Int, size: Int) -> Range<Int> {
        let start: Int = lseek(file.raw, offset, seekData)
        guard start >= 0 else { return errno == ENXIO ? size..<size : offset..<size }
        guard start < size else { return size..<size }
        let end: Int = lseek(file.raw, start, seekHole)
        return start..<(end > start ? min(end, size) : size)
    }
}
