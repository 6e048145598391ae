// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Why files cannot be copied.
public struct ArchiveError: Error, Hashable, Codable, Sendable, CustomStringConvertible {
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
            case .checksum: throw Self("the input is not a tar stream, or is corrupt")
            case .notOctal: throw Self("invalid tar stream: a numeric header field is not octal")
            case .numberOutOfRange: throw Self("invalid tar stream: a numeric header field is negative or too large")
            case .damagedPax, .invalidPaxSize: throw Self("invalid tar stream: corrupt pax header")
            case .extensionTooLarge(let size): throw Self("invalid tar stream: a header is too large (\(size) bytes)")
            case .nameTooLong(let count): throw Self("invalid tar stream: a file name is too long (\(count) bytes)")
            }
        }
    }

    public var description: String { message }
}
