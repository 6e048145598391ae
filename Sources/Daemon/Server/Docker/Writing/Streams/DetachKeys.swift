// SPDX-License-Identifier: Apache-2.0
internal import DockerReading
internal import Idioms
internal import Model

/// Finds the key sequence that detaches a client from a terminal.
struct DetachKeys: Sendable {
    private let sequence: [UInt8]
    /// Input that may be the start of the sequence.
    private var held: [UInt8] = []

    /// - Parameter text: such as `ctrl-p,ctrl-q`, which is the default.
    init(_ text: String?) throws {
        sequence = try (text ?? "ctrl-p,ctrl-q").parts(between: ",").map { key in
            if key.utf8.count == 1, let byte = key.utf8.first { return byte }
            guard key.hasPrefix("ctrl-"), key.utf8.count == 6, let byte = key.utf8.last, (64...122).contains(byte)
            else {
                throw DockerError(
                    400, "invalid detach key \(Validation.shown(String(key))): use a letter or ctrl-LETTER")
            }
            return byte & 0x1f
        }
        guard sequence.count <= 32 else { throw DockerError(400, "invalid detach keys: use at most 32 keys") }
    }

    /// - Returns: the bytes for the container, and whether the sequence followed them.
    mutating func filter(_ bytes: [UInt8]) -> (input: [UInt8], detaches: Bool) {
        var input: [UInt8] = []
        for byte in bytes {
            held.append(byte)
            while !sequence.starts(with: held) { input.append(held.removeFirst()) }
            if held == sequence { return (input, true) }
        }
        return (input, false)
    }
}
