// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// Hides a task's secrets in a text from its containers or their runtime. It keeps hashes, and no value.
package struct SecretFilter: Sendable {
    /// For a task whose secrets are unknown.
    package static let hidingAll: SecretFilter = {
        var filter = SecretFilter()
        filter.hidesAll = true
        return filter
    }()

    /// Starts the API tokens of containers. They are renewed, so the filter finds them by their form.
    package static let tokenPrefix: String = "hmt_"
    private static let marker: String = "<redacted>"
    /// An ellipsis in a shorter text does not mark a cut.
    private static let cutBytesMin: Int = 256

    private var index: SecretIndex = SecretIndex()
    private var hidesAll: Bool = false

    package init() {}

    package init(_ secret: SecretBytes) {
        let text = String(decoding: secret.bytes, as: UTF8.self)
        for form in Self.forms(of: text) { index.add(Secret(form)) }
    }

    package init(_ files: [ContainerFile]) {
        for file in files where file.kind == .secret { add(SecretFilter(file.content)) }
    }

    /// For the output of checks and hooks. Short values, such as ports, would hide too much of an error.
    package func addingVariables(of service: ServiceSpec) -> SecretFilter {
        var filter: SecretFilter = self
        for value in service.environment.values where value.utf8.count >= 8 {
            filter.add(SecretFilter(SecretBytes(Array(value.utf8))))
        }
        return filter
    }

    package mutating func add(_ other: SecretFilter) {
        index.add(other.index)
        hidesAll = hidesAll || other.hidesAll
    }

    /// A secret that a cut has split is not found, so the text next to a cut is dropped. An ellipsis marks a cut.
    /// - Parameter isCut: the end of the text is missing, without such a mark.
    package func hide(in text: String, isCut: Bool = false) -> String {
        guard !text.isEmpty else { return text }
        guard !hidesAll, !index.isFull else { return Self.marker }
        let hidden = Self.hidingTokens(in: index.hide(in: text))
        guard !index.isEmpty, isCut || text.utf8.count >= Self.cutBytesMin else { return hidden }
        var scalars = Array(hidden.unicodeScalars)
        let margin = SecretIndex.pieceBytesMax
        if isCut || scalars.last == "…" { scalars = scalars.dropLast(margin + 2) + ["…"] }
        let start = scalars.indices.dropLast().first { scalars[$0] == "…" && ($0 == 0 || scalars[$0 - 1] == " ") }
        if let start { scalars.removeSubrange((start + 1)..<min(scalars.count, start + 1 + margin)) }
        return String(String.UnicodeScalarView(scalars))
    }

    package func hide(in reason: Reason) -> Reason {
        var shown = reason
        shown.message = hide(in: reason.message)
        shown.hint = reason.hint.map { hide(in: $0) }
        // An action would show what the hint now hides.
        if shown.hint != reason.hint { shown.actions = nil }
        return shown
    }

    /// A shell drops the newline at the end of a file, output is joined at white space, and runc quotes a command.
    private static func forms(of secret: String) -> Set<String> {
        var forms: Set<String> = [secret]
        for line in secret.split(whereSeparator: \.isNewline) {
            let words = line.split(whereSeparator: \.isWhitespace)
            guard let first = words.first, let last = words.last else { continue }
            let trimmed = String(line[first.startIndex..<last.endIndex])
            forms.insert(trimmed)
            forms.insert(words.joined(separator: " "))
            forms.insert(trimmed.replacingBytes("\\", with: "\\\\").replacingBytes("\"", with: "\\\""))
        }
        return forms
    }

    private static func hidingTokens(in text: String) -> String {
        guard text.containsBytes(tokenPrefix) else { return text }
        var rest = Array(text.utf8)[...]
        var shown: [UInt8] = []
        while let byte = rest.first {
            guard rest.starts(with: tokenPrefix.utf8) else {
                shown.append(byte)
                rest = rest.dropFirst()
                continue
            }
            let word = rest.prefix(while: isTokenByte)
            // The signature alone has 52 characters.
            shown += word.count > 52 ? Array(marker.utf8) : Array(word)
            rest = rest.dropFirst(word.count)
        }
        return String(decoding: shown, as: UTF8.self)
    }

    private static func isTokenByte(_ byte: UInt8) -> Bool {
        let character = Character(Unicode.Scalar(byte))
        return character.isASCII && (character.isLetter || character.isNumber || character == "_" || character == "-")
    }
}
