// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Raft

/// 12 characters nobody had before.
package func newID() -> String {
    // One question to the kernel, not one per character.
    var system = SystemRandomNumberGenerator()
    var random = SplitMix64(seed: system.next())
    return IdentifierMaker.make(using: &random)
}
