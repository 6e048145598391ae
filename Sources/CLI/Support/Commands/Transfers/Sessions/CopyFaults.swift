// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
internal import Console
internal import FoundationEssentials
internal import Model
internal import Synchronization

/// What the other side of a copy says is wrong.
package final class CopyFaults: Sendable {
    private let text = Mutex("")

    package init() {}

    package var add: @Sendable ([UInt8]) -> Void {
        { bytes in self.text.withLock { $0 += String(utf8: bytes) } }
    }

    /// A volume that was read completely ends its error output with this.
    package var consistency: CopyConsistency? {
        try? JSON.decode(CopyConsistency.self, from: .init(text.withLock { $0 }.utf8))
    }

    package func error(hint: String) -> CLIError {
        let text = text.withLock { $0 }.split(separator: "\n").first.map { String($0).printable }
        return CLIError(.general, text ?? "cannot copy the files", hint: hint)
    }
}
