// SPDX-License-Identifier: Apache-2.0
internal import Model

/// 12 characters nobody had before.
package func newID() -> String {
    // One question to the kernel, not one per character.
    var system = SystemRandomNumberGenerator()
    return IdentifierMaker.make(bits: system.next())
}
