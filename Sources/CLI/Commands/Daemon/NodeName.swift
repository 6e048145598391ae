// SPDX-License-Identifier: Apache-2.0
internal import Idioms

/// The names that the daemon uses unchanged. It would shorten or rewrite any other.
package enum NodeName {
    package static let rule: String = "use at most 40 lower-case letters, digits and hyphens"

    package static func isValid(_ name: String) -> Bool {
        let words: [Substring] = name.parts(between: "-")
        return name.utf8.count <= 40
            && words.allSatisfy { !$0.isEmpty && $0.allSatisfy { $0.isASCII && ($0.isLowercase || $0.isNumber) } }
    }
}
