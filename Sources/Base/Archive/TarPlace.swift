// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Where a member stands in a tar file, for whoever passes on only some of them.
public struct TarPlace: Hashable, Sendable {
    public var path: String
    /// And no link or directory.
    public var isFile: Bool
    public var content: Range<Int64>
    /// With its headers, up to the next member's.
    public var whole: Range<Int64>

    /// Reads the headers of a file that is not packed. Blocking.
    /// - Returns: its members, in their order.
    public static func all(in file: Int32, stoppingAfter count: Int = .max, countMax: Int = 100_000)
        throws(ArchiveError) -> [Self]
    {
        let end = Int64(lseek(file, 0, SEEK_END))
        var places: [Self] = []
        var more = TarExtension()
        var start: Int64 = 0
        var position: Int64 = 0
        while true {
            let bytes = try read(file, at: position, count: TarBlock.byteCount)
            guard let block = try ArchiveError.parsing({ () throws(TarFault) in try TarBlock(bytes) }) else {
                return places
            }
            let content = position + Int64(TarBlock.byteCount)
            let size = block.contentSize(more)
            guard size <= end - content else { throw ArchiveError("the archive is truncated") }
            position = content + size + Int64(TarBlock.padding(size))
            if block.isExtension {
                let records = try read(file, at: content, count: Int(size))
                try ArchiveError.parsing({ () throws(TarFault) in try more.take(block, content: records) })
                continue
            }
            if let header = try ArchiveError.parsing({ () throws(TarFault) in try TarHeader(block, more) }) {
                guard places.count < countMax else { throw ArchiveError("the archive has too many entries") }
                places.append(
                    Self(
                        path: header.path.text, isFile: header.kind == .file, content: content..<(content + size),
                        whole: start..<position))
                if places.count == count { return places }
            }
            start = position
            more = TarExtension()
        }
    }

    private static func read(_ file: Int32, at offset: Int64, count: Int) throws(ArchiveError) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        guard pread(file, &bytes, count, off_t(offset)) == count else { throw ArchiveError("the archive is truncated") }
        return bytes
    }
}
