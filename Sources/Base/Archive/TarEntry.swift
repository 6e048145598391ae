// SPDX-License-Identifier: Apache-2.0

/// The description of one member of a tar stream.
public struct TarEntry: Hashable, Sendable {
    public var isDirectory: Bool
    /// Nil unless it is a symbolic link.
    public var linkTarget: String?
    public var permissions: UInt32
    public var sizeBytes: Int64
    public var modifiedSeconds: Int64

    /// The first member; nil while `start` is too short to hold its headers.
    public static func first(in start: [UInt8]) throws(ArchiveError) -> TarEntry? {
        var more: TarExtension = TarExtension()
        var rest: ArraySlice<UInt8> = start[...]
        while rest.count >= TarBlock.byteCount {
            let bytes: [UInt8] = Array(rest.prefix(TarBlock.byteCount))
            rest = rest.dropFirst(TarBlock.byteCount)
            guard let block = try ArchiveError.parsing({ () throws(TarFault) in try TarBlock(bytes) }) else { break }
            guard block.isExtension else {
                return try ArchiveError.parsing({ () throws(TarFault) in try TarHeader(block, more) }).map { header in
                    TarEntry(
                        isDirectory: header.kind == .directory,
                        linkTarget: header.kind == .symbolicLink ? header.target.text : nil, permissions: header.mode,
                        sizeBytes: header.size, modifiedSeconds: Int64(header.modifiedAt.seconds))
                }
            }
            guard rest.count >= block.size else { break }
            let content: [UInt8] = Array(rest.prefix(Int(block.size)))
            try ArchiveError.parsing({ () throws(TarFault) in try more.take(block, content: content) })
            rest = rest.dropFirst(content.count + TarBlock.padding(block.size))
        }
        return nil
    }
}
