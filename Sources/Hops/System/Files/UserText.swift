// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsModel

extension Files {
    /// Reads a small file that a person saved with an editor.
    /// - Parameter path: nil for standard input.
    public static func userText(_ path: String?, bytesMax: Int = 1 << 20) throws -> String {
        let bytes = try bytes(path, max: bytesMax)
        do { return try String(userFile: bytes[...]) } catch {
            throw HopsError(
                .invalid, "\(displayName(path)), line \(error.line): \(NotUTF8.message)", hint: NotUTF8.hint)
        }
    }
}
