// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// The parts of a file that hold data. The rest are holes, which a tar stream leaves out.
struct SparseMap: Hashable {
    /// In ascending order.
    var extents: [Range<Int64>]
    /// The length of the file, with its holes.
    var length: Int64

    /// Bounds the memory that one map takes.
    private static let extentsMax = 1 << 20
    private static let damaged = ArchiveError("invalid tar stream: corrupt sparse file map")

    /// The map of a file without holes.
    init(dense length: Int64) { (extents, self.length) = ([0..<length], length) }

    /// Asks the file system. Returns nil when the file has no holes, or the file system cannot tell.
    init?(of file: Int32, length: Int64) {
        // SEEK_DATA and SEEK_HOLE, which Glibc does not show to Swift.
        let (seekData, seekHole): (Int32, Int32) = (3, 4)
        (extents, self.length) = ([], length)
        var position: Int64 = 0
        while position < length {
            let data = Int64(lseek(file, off_t(position), seekData))
            if data < 0, errno != ENXIO { return nil }
            if data < 0 || data >= length { break }
            let hole = Int64(lseek(file, off_t(data), seekHole))
            // GNU tar reads each extent in whole blocks. Holes beyond the limit are stored as zeros.
            let isRest = hole <= data || hole >= length || extents.count == Self.extentsMax - 2
            position = isRest ? length : min(length, hole + Int64(TarBlock.padding(hole)))
            extents.append((data - data % 512)..<position)
        }
        if extents == [0..<length] || length == 0 { return nil }
    }

    /// - Parameter numbers: the offset and the length of each extent.
    private init(numbers: [Int64], length: Int64) throws(ArchiveError) {
        guard numbers.count % 2 == 0, (0...TarBlock.sizeMax).contains(length) else { throw Self.damaged }
        (extents, self.length) = ([], length)
        for index in stride(from: 0, to: numbers.count, by: 2) {
            let (start, count) = (numbers[index], numbers[index + 1])
            guard start >= extents.last?.upperBound ?? 0, start <= length, (0...(length - start)).contains(count)
            else { throw Self.damaged }
            extents.append(start..<(start + count))
        }
    }

    var dataBytes: Int64 { extents.reduce(0) { $0 + ($1.upperBound - $1.lowerBound) } }

    /// The map as it precedes the data in GNU tar's format 1.0, padded to whole blocks.
    var encoded: [UInt8] {
        // GNU tar takes the length of the file from the last extent.
        let all = extents.last?.upperBound == length ? extents : extents + [length..<length]
        var bytes = Array("\(all.count)\n".utf8)
        for extent in all { bytes += "\(extent.lowerBound)\n\(extent.upperBound - extent.lowerBound)\n".utf8 }
        return bytes + [UInt8](repeating: 0, count: TarBlock.padding(Int64(bytes.count)))
    }
}

extension SparseMap {
    /// Parses the map of one member in any of GNU tar's sparse formats: the old one (type `S`), and 0.0, 0.1 and 1.0 in pax.
    struct Parser {
        private enum Awaited { case nothing, oldBlock, text }

        private var awaited = Awaited.nothing
        private var numbers: [Int64] = []
        private var digits: [UInt8] = []
        private var count: Int64?
        private let length: Int64
        /// The member's stored size, less the blocks of the map that were read.
        private var dataBytes: Int64

        /// Returns nil for a member that is not sparse.
        init?(header bytes: [UInt8], _ block: TarBlock, _ more: TarExtension) throws(ArchiveError) {
            dataBytes = block.contentSize(more)
            if block.type == UInt8(ascii: "S") {
                length = try ArchiveError.parsing({ () throws(TarFault) in try block.number(483..<495) })
                try takeOld(bytes[386..<483])
                return
            }
            guard let size = more["GNU.sparse.realsize"] ?? more["GNU.sparse.size"] else { return nil }
            length = try Self.decimal(size)
            if let major = more["GNU.sparse.major"], try Self.decimal(major) > 0 {
                guard try Self.decimal(major) == 1 else { throw SparseMap.damaged }
                awaited = .text
                return
            }
            let listed = more["GNU.sparse.map"]?.split(separator: UInt8(ascii: ",")).map { Array($0) }
            for text in listed ?? more.sparseNumbers { numbers.append(try Self.decimal(text)) }
        }

        /// While true, the next block of the stream goes to `take`.
        var needsBlock: Bool { awaited != .nothing }

        mutating func take(_ block: [UInt8]) throws(ArchiveError) {
            guard numbers.count <= 2 * SparseMap.extentsMax else {
                throw ArchiveError(
                    "the tar stream contains a sparse file with more than \(SparseMap.extentsMax) extents")
            }
            guard awaited == .text else { return try takeOld(block[..<505]) }
            dataBytes -= Int64(block.count)
            for byte in block where awaited == .text {
                guard byte == UInt8(ascii: "\n") else {
                    guard digits.count < 20 else { throw SparseMap.damaged }
                    digits.append(byte)
                    continue
                }
                let number = try Self.decimal(digits)
                digits = []
                if count == nil { count = number } else { numbers.append(number) }
                if numbers.count % 2 == 0, Int64(numbers.count / 2) == count { awaited = .nothing }
            }
        }

        func map() throws(ArchiveError) -> SparseMap {
            let map = try SparseMap(numbers: numbers, length: length)
            guard map.dataBytes == dataBytes else { throw SparseMap.damaged }
            return map
        }

        /// - Parameter field: pairs of 12-byte numbers, then one byte that tells whether another block follows.
        private mutating func takeOld(_ field: ArraySlice<UInt8>) throws(ArchiveError) {
            for start in stride(from: field.startIndex, to: field.endIndex - 1, by: 24) where field[start + 12] != 0 {
                for part in [field[start..<(start + 12)], field[(start + 12)..<(start + 24)]] {
                    numbers.append(try ArchiveError.parsing({ () throws(TarFault) in try TarBlock.number(part) }))
                }
            }
            awaited = field.last == 0 ? .nothing : .oldBlock
        }

        private static func decimal(_ text: [UInt8]) throws(ArchiveError) -> Int64 {
            guard let number = Int64(String(decoding: text, as: UTF8.self)), number >= 0 else {
                throw SparseMap.damaged
            }
            return number
        }
    }
}
