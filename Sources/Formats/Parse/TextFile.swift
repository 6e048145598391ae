// SPDX-License-Identifier: Apache-2.0
package import APIClient

/// Text files as people save them: UTF-8 with or without a byte order mark, UTF-16 with one.
package enum TextFile {
    /// - Parameter name: of the file, for errors.
    /// - Throws: what is not text, with its line: a letter read wrong would go unseen into a password.
    package static func text(_ bytes: [UInt8], name: String) throws(CLIError) -> String {
        if bytes.starts(with: [0xef, 0xbb, 0xbf]) { return try text(Array(bytes.dropFirst(3)), name: name) }
        if bytes.starts(with: [0xff, 0xfe]) { return try wide(bytes.dropFirst(2), name) { $0 | $1 << 8 } }
        if bytes.starts(with: [0xfe, 0xff]) { return try wide(bytes.dropFirst(2), name) { $0 << 8 | $1 } }
        if let text = String(validating: bytes, as: UTF8.self), !bytes.contains(0) { return text }
        let lines = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        let line = lines.firstIndex { $0.contains(0) || String(validating: $0, as: UTF8.self) == nil } ?? 0
        throw .usage(
            "\(name):\(line + 1): \(bytes.contains(0) ? "contains NUL bytes" : "is not UTF-8")",
            hint: "save the file as UTF-8")
    }

    private static func wide(
        _ bytes: ArraySlice<UInt8>, _ name: String, unit: (UInt16, UInt16) -> UInt16
    ) throws(CLIError) -> String {
        let units = stride(from: bytes.startIndex, to: bytes.endIndex - 1, by: 2).map {
            unit(UInt16(bytes[$0]), UInt16(bytes[$0 + 1]))
        }
        guard bytes.count.isMultiple(of: 2), !units.contains(0), let text = String(validating: units, as: UTF16.self)
        else {
            throw .usage("\(name) has a UTF-16 byte order mark but is not valid UTF-16", hint: "save the file as UTF-8")
        }
        return text
    }
}
