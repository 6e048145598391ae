// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import FoundationEssentials
internal import Model

/// The ids of Docker's API, and the files by which a program recognises that it runs in a container.
package enum DockerIdentity {
    static let markerPath: String = "/.dockerenv"

    /// 64 hexadecimal digits that are the same on every node.
    package static func id(of text: String) -> String { Hexadecimal.text(SHA256.hash(data: Data(text.utf8))) }
}
