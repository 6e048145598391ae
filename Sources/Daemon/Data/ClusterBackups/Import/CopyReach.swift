// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Finds the addresses through which the copy of an app could change what belongs to the original. Pure.
struct CopyReach: Sendable {
    /// A variable, command, config or secret of an app.
    struct Text: Sendable {
        var title: String
        var content: String
    }

    /// The names `APP.NAMESPACE` of the apps that run in the original's namespace. The import rewrites only full names.
    var originals: Set<String> = []

    /// The first text that leads to one of `originals`.
    func leadToOriginal(in texts: [Text]) -> String? {
        for text in texts {
            for word in text.content.utf8.split(whereSeparator: { !Self.isOfName($0) }) {
                let name: String = word.split(separator: UInt8(ascii: ".")).suffix(2)
                    .map { String(decoding: $0, as: UTF8.self) }.joined(separator: ".")
                if originals.contains(name) { return "\(text.title) names the original `\(name)`" }
            }
        }
        return nil
    }

    private static func isOfName(_ byte: UInt8) -> Bool {
        let character: Character = Character(Unicode.Scalar(byte))
        return character.isASCII && (character.isLetter || character.isNumber || "-._".contains(character))
    }
}
