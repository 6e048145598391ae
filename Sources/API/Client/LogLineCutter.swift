// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import FoundationEssentials
internal import Glibc
internal import Model

/// Makes log lines of the pieces an answer comes in.
struct LogLineCutter {
    /// Of a line that has not ended: one of 1 MiB is six times as long in JSON when all of it is escaped.
    private static let bytesMax = 64 << 20

    /// What came after the last whole line.
    private var rest: [UInt8] = []

    /// - Parameter each: gets a line, and the JSON it came as.
    mutating func take(_ piece: [UInt8], each: (AppLogLine, UnsafeRawBufferPointer) throws -> Void) throws {
        var searched = rest.count
        if rest.isEmpty { rest = piece } else { rest += piece }
        let used = try rest.withUnsafeBytes { bytes in
            var start = 0
            while searched < bytes.count, let base = bytes.baseAddress,
                let end = memchr(base + searched, Int32(UInt8(ascii: "\n")), bytes.count - searched)
            {
                let index = UnsafeRawPointer(end) - base
                try Self.read(UnsafeRawBufferPointer(rebasing: bytes[start..<index]), each)
                start = index + 1
                searched = start
            }
            return start
        }
        rest.removeFirst(used)
        guard rest.count <= Self.bytesMax else {
            throw CLIError(
                .general, "a line in the daemon's response is too long",
                hint: "run `hivemind version` to compare the versions of the daemon and the CLI")
        }
    }

    /// The last line may lack its end.
    mutating func finish(each: (AppLogLine, UnsafeRawBufferPointer) throws -> Void) throws {
        try rest.withUnsafeBytes { try Self.read($0, each) }
        rest = []
    }

    private static func read(
        _ json: UnsafeRawBufferPointer, _ each: (AppLogLine, UnsafeRawBufferPointer) throws -> Void
    ) throws {
        guard !json.isEmpty else { return }
        if let line = AppLogLine(plain: json) { return try each(line, json) }
        do {
            try each(try JSON.decode(AppLogLine.self, from: Data(json)), json)
        } catch let error as DecodingError {
            throw CLIError(
                .general, "cannot parse the daemon's response: \(error)",
                hint: "run `hivemind version` to compare the versions of the daemon and the CLI")
        }
    }
}
