// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// The text of a file whose lines end with LF, CRLF or CR.
enum FileText {
    /// A thousand services take about 1 MiB.
    static let bytesMax = 4 << 20

    static func decode(_ bytes: [UInt8], file: String) throws(ComposeError) -> String {
        guard bytes.count <= bytesMax else {
            throw ComposeError(
                .tooLarge, "`\(file)` is too large: \(bytes.count >> 20) MiB, and the limit is \(bytesMax >> 20) MiB",
                hint: "move the data to separate files and mount them")
        }
        let text: String
        do { text = try String(userFile: bytes[...]) } catch {
            let place: Place = Place(file: file, line: error.line)
            throw ComposeError(.unreadable, NotUTF8.message, at: place, hint: NotUTF8.hint)
        }
        return text.utf8.contains(13) ? text.replacing("\r\n", with: "\n").replacing("\r", with: "\n") : text
    }
}
