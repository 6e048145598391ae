// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Selects the hints that level 9 corrects. Earlier levels store the released ones.
enum Advice {
    @TaskLocal static var isReleased: Bool = false

    static func text(_ text: String, was released: String) -> String { isReleased ? released : text }
}

extension ObjectKey {
    var adviceFlag: String { Advice.text(namespaceFlag, was: "") }
    var adviceArgument: String { name + adviceFlag }
}
