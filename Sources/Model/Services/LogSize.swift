// SPDX-License-Identifier: Apache-2.0

/// How much of a container's output is kept, and in how many files: the oldest one goes as a whole. Pure.
public struct LogSize: Hashable, Sendable {
    public static let standard: Int64 = 30 << 20
    public static let range: ClosedRange<Int64> = (64 << 10)...(10 << 30)
    /// What a file has, unless that makes too few or too many.
    public static let usualFileBytes: Int64 = 10 << 20

    public let files: Int64
    public let fileBytes: Int64

    /// - Parameter bytes: of all files; nil for the standard.
    public init(_ bytes: Int64?) {
        let bytes = bytes ?? Self.standard
        files = min(max(bytes / Self.usualFileBytes, 3), 50)
        fileBytes = bytes / files
    }
}
