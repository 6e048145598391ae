// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Below level 7 the digest includes hints, so the state must store the released ones there.
enum Advice {
    static func text(_ text: String, was released: String) -> String { Spelling.isReleased ? released : text }
}

extension ObjectKey {
    var adviceFlag: String { Advice.text(namespaceFlag, was: "") }
    var adviceArgument: String { name + adviceFlag }
}
