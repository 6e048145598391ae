// SPDX-License-Identifier: Apache-2.0
import BaseText
import Glibc
import TestSupport

/// One parser. Its inputs come from the grammar's rule of the same name.
struct FuzzTarget: Sendable {
    struct Input: Sendable {
        let bytes: [UInt8]
        /// A file that holds the bytes.
        let path: String

        init(_ bytes: [UInt8], at path: String) throws {
            self.bytes = bytes
            self.path = path
            let file: Int32 = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
            defer { close(file) }
            guard file >= 0, write(file, bytes, bytes.count) == bytes.count, ftruncate(file, bytes.count) == 0 else {
                throw TestFailure("cannot write \(path)")
            }
        }

        var text: String { String(decoding: bytes, as: UTF8.self) }

        /// For parsers with several arguments, which the grammar separates with `<next>`.
        subscript(index: Int) -> String {
            text.splitBytes(at: "\u{1e}", omittingEmpty: false).dropFirst(index).first ?? ""
        }

        func withFile(_ body: (Int32) throws -> Void) throws {
            let file: Int32 = open(path, O_RDONLY | O_CLOEXEC)
            defer { close(file) }
            try body(file)
        }
    }

    struct Rejected: Error {}

    static let all: [FuzzTarget] = groups.flatMap { (group: [FuzzTarget]) -> [FuzzTarget] in group }
    private static let groups: [[FuzzTarget]] = [
        api, compose, containers, docker, features, hops, replies, requests, uploads,
    ]

    let name: String
    /// The most that a caller can send to this parser.
    let bytesMax: Int
    /// Throws if the parser rejects the input.
    let parse: @Sendable (Input) throws -> Void

    init(_ name: String, kib: Int, _ parse: @escaping @Sendable (Input) throws -> Void) {
        self.name = name
        bytesMax = kib << 10
        self.parse = parse
    }
}

/// For parsers that reject with nil.
@discardableResult func accepted<Value>(_ value: Value?) throws -> Value {
    guard let value else { throw FuzzTarget.Rejected() }
    return value
}

func accept(if isValid: Bool) throws { if !isValid { throw FuzzTarget.Rejected() } }
