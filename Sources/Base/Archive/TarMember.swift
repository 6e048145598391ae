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

    /// After the content.
    public static func padding(_ sizeBytes: Int64) -> [UInt8] {
        [UInt8](repeating: 0, count: TarBlock.padding(sizeBytes))
    }

    /// After the last member.
    public static var end: [UInt8] { [UInt8](repeating: 0, count: 2 * TarBlock.byteCount) }
}
