// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsModel

/// The texts of the elements without children, in document order. That is enough for the replies of S3.
func leafElements(inXML bytes: [UInt8]) -> [(name: String, text: String)] {
    bytes.split(separator: UInt8(ascii: "<")).compactMap { piece in
        guard piece.first != UInt8(ascii: "/"), let end = piece.firstIndex(of: UInt8(ascii: ">")) else { return nil }
        let text = String(decoding: piece[(end + 1)...], as: UTF8.self)
        return (String(decoding: piece[..<end], as: UTF8.self), unescaped(text))
    }
}

private func unescaped(_ text: String) -> String {
    let pieces = text.splitBytes(at: "&", omittingEmpty: false)
    return pieces.dropFirst().reduce(pieces[0]) { result, piece in
        let (name, rest) = piece.cut(at: ";")
        let number = name.hasBytePrefix("#x") ? UInt32(name.dropFirst(2), radix: 16) : UInt32(name.dropFirst())
        let named: Unicode.Scalar? = ["amp": "&", "lt": "<", "gt": ">", "quot": "\"", "apos": "'"][name]
        guard let rest, let scalar = named ?? number.flatMap({ Unicode.Scalar($0) }) else {
            return result + "&" + piece
        }
        return result + String(scalar) + rest
    }
}
