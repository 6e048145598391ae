// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// A system call on a file that failed.
package struct FileFault: Error, CustomStringConvertible {
    /// Completes "cannot ...".
    package let verb: String
    package let path: String
    /// The value of `errno`.
    package let number: Int32

    /// Reads `errno`.
    package init(_ verb: String, _ path: String) {
        number = errno
        self.verb = verb
        self.path = path
    }

    /// Whether another holder has the lock.
    package var isTaken: Bool { number == EWOULDBLOCK }
    package var description: String { "cannot \(verb) `\(path)`: \(ProgramFault(number: number))" }
}
