// SPDX-License-Identifier: Apache-2.0

/// What stands around the content of a plain file in a tar stream, for streams that are put together elsewhere.
public enum TarMember {
    /// - Parameter path: relative.
    public static func head(_ path: String, sizeBytes: Int64) -> [UInt8] {
        TarHeader(
            kind: .file, path: FilePath(path), mode: 0o644, user: 0, group: 0, size: sizeBytes,
            modifiedAt: FileTime(seconds: 0)
        )
        .encoded
    }

    public enum Kind: Sendable {
        case file(sizeBytes: Int64)
        case directory
        case symbolicLink(String)
        case hardLink(String)
    }

    /// The header of a member of any kind. It belongs to root.
    public static func head(_ path: String, _ kind: Kind, mode: UInt32, modifiedSeconds: Int64) -> [UInt8] {
        var header = TarHeader(
            kind: .file, path: FilePath(path), mode: mode, user: 0, group: 0,
            modifiedAt: FileTime(seconds: modifiedSeconds))
        switch kind {
        case .file(let sizeBytes): header.size = sizeBytes
        case .directory: header.kind = .directory
        case .symbolicLink(let target): (header.kind, header.target) = (.symbolicLink, FilePath(target))
        case .hardLink(let target): (header.kind, header.target) = (.hardLink, FilePath(target))
        }
        return header.encoded
    }

    /// After the content.
    public static func padding(_ sizeBytes: Int64) -> [UInt8] {
        [UInt8](repeating: 0, count: TarBlock.padding(sizeBytes))
    }

    /// After the last member.
    public static var end: [UInt8] { [UInt8](repeating: 0, count: 2 * TarBlock.byteCount) }
}
