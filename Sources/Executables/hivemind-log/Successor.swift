// SPDX-License-Identifier: Apache-2.0
import Glibc

/// Waits until whoever holds the other end of its standard input has ended, however that came, and becomes another program then.
/// What it has open stays open.
enum Successor {
    /// - Parameter words: the program's file, then its arguments, from its name on.
    static func run(_ words: [String]) -> Never {
        guard words.count > 1 else { exit(2) }
        var byte: UInt8 = 0
        while true {
            let count = read(0, &byte, 1)
            if count == 0 { break }
            guard count > 0 || errno == EINTR else { exit(2) }
        }
        var arguments = words.dropFirst().map { strdup($0) } + [nil]
        execv(words[0], &arguments)
        exit(127)
    }
}
