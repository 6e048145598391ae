// SPDX-License-Identifier: Apache-2.0
internal import Idioms

/// The little of XML that buckets answer with: an element, and those in it by name.
struct BucketAnswer: Sendable {
    private let content: Substring

    init(_ body: [UInt8]) { content = Substring(String(utf8: body)) }
    private init(_ content: Substring) { self.content = content }

    /// In the order they stand. None of those that are asked for has one of its own name in it.
    func elements(_ name: String) -> [BucketAnswer] {
        var found: [BucketAnswer] = []
        var rest = content
        while let start = rest.firstRange(of: "<\(name)") {
            rest = rest[start.upperBound...]
            // Another name may begin so.
            guard let next = rest.first, next == ">" || next.isWhitespace else { continue }
            guard let open = rest.firstIndex(of: ">") else { break }
            rest = rest[rest.index(after: open)...]
            guard let end = rest.firstRange(of: "</\(name)>") else { break }
            found.append(BucketAnswer(rest[..<end.lowerBound]))
            rest = rest[end.upperBound...]
        }
        return found
    }

    /// Text of the first element of that name; nil without one.
    func text(_ name: String) -> String? { elements(name).first?.text }

    /// At most 8 KiB, which is more than any key or token of S3 needs.
    var text: String {
        [
            ("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&apos;", "'"), ("&#34;", "\""), ("&#39;", "'"),
            ("&amp;", "&"),
        ]
        .reduce(String(utf8: content.utf8.prefix(8 << 10))) { $0.replacing($1.0, with: $1.1) }
    }
}
