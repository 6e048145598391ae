// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import Synchronization

/// Prints a build's log line by line, without control characters.
final class BuildOutput: Sendable {
    private let terminal: Terminal
    private let line: Mutex<[UInt8]> = Mutex([])
    private let end: Mutex<[UInt8]> = Mutex([])

    init(_ terminal: Terminal) { self.terminal = terminal }

    /// The last 8 KiB.
    var tail: [UInt8] { end.withLock { $0 } }

    func show(_ bytes: [UInt8]) {
        end.withLock { $0 = Array(($0 + bytes).suffix(8 << 10)) }
        line.withLock { line in
            for byte in bytes {
                if byte != 10 { line.append(byte) }
                guard byte == 10 || line.count >= 1 << 16, !line.isEmpty else { continue }
                let text: String = String(utf8: line).onTerminal(usesColor: false)
                terminal.writeError(Array("\(text)\n".utf8))
                line = []
            }
        }
    }

    func finish() { show([10]) }
}
