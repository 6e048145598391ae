// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Why files cannot be copied.
public struct ArchiveError: Error, Hashable, Sendable, CustomStringConvertible {
    public var message: String
    /// As the kernel gave it; 0 for an archive that is wrong.
    public var number: Int32

    public init(_ message: String, errno number: Int32 = 0) {
        self.message = message
        self.number = number
    }

    /// - Parameter doing: to stand after "cannot": `read`.
    static func system(_ doing: String, _ path: String, _ number: Int32 = errno) -> Self {
        Self("cannot \(doing) `\(path)`: \(String(cString: strerror(number)))", errno: number)
    }

    /// Runs a step of the tar header parser and words its fault.
    static func parsing<Value>(_ step: () throws(TarFault) -> Value) throws(ArchiveError) -> Value {
        do { return try step() } catch {
            switch error {
            case .checksum: throw Self("what comes is not a tar stream, or is damaged")
            case .notOctal: throw Self("the tar stream has a number that is not octal")
            case .numberOutOfRange: throw Self("the tar stream has a number that is negative or too large")
            case .damagedPax, .invalidPaxSize: throw Self("the tar stream has a damaged pax header")
            case .extensionTooLarge(let size): throw Self("the tar stream has a header of \(size) bytes")
            case .nameTooLong(let count): throw Self("the tar stream has a name of \(count) bytes")
            }
        }
    }

    public var description: String { message }
}
