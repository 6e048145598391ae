// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HTTPClient
internal import HopsModel
internal import Idioms

/// Standard output or standard error of an executor or a driver, read in pages from its worker's `/log`.
struct WorkerLog {
    private static let pageBytes: Int64 = 1 << 20
    private static let tailBytesMax: Int64 = 64 << 20

    let http: ServiceHTTP
    /// `appId` and `executorId`, or `driverId`; and `logType`.
    let query: ServiceHTTP.Query

    /// Reads up to the size that the log has now.
    /// - Parameter tail: the number of last lines; nil for all.
    func read(tail: Int?, each receive: (String) throws -> Void) throws {
        let size = try page(at: 0, length: 0).size
        guard let tail else { return try read(0..<size, each: receive) }
        var window = min(Int64(min(tail, 1 << 20)) * 256 + 4096, Self.tailBytesMax)
        while true {
            var lines: [String] = []
            try read(max(0, size - window)..<size) { lines.append($0) }
            // The window can start within a line.
            if window < size, !lines.isEmpty { lines.removeFirst() }
            if lines.count >= tail || window >= min(size, Self.tailBytesMax) {
                return try lines.suffix(tail).forEach(receive)
            }
            window = min(window * 8, Self.tailBytesMax)
        }
    }

    func beginningContains(_ text: String) throws -> Bool {
        try String(utf8: page(at: 0, length: Self.pageBytes).bytes).containsBytes(text)
    }

    private func read(_ range: Range<Int64>, each receive: (String) throws -> Void) throws {
        var (offset, pending) = (range.lowerBound, [UInt8]())
        while offset < range.upperBound {
            let length = min(Self.pageBytes, range.upperBound - offset)
            var part = try page(at: offset, length: length)
            // The worker decodes each page, so a page must not end within a character.
            for more in Int64(1)...3 where part.end < range.upperBound && part.bytes.suffix(3) == [0xEF, 0xBF, 0xBD] {
                part = try page(at: offset, length: length + more)
            }
            guard part.start == offset, part.end >= offset + length else {
                throw http.unexpected("another page of the log than the requested one")
            }
            let lines = (pending + part.bytes).parts(between: 10)
            // A very long line is passed on in parts.
            let isHeld = lines[lines.count - 1].count < Self.pageBytes
            pending = isHeld ? Array(lines[lines.count - 1]) : []
            for line in lines.dropLast(isHeld ? 1 : 0) { try receive(String(utf8: line)) }
            offset = part.end
        }
        if !pending.isEmpty { try receive(String(utf8: pending)) }
    }

    /// A page starts with the line `==== Bytes START-END of SIZE of PATH ====`.
    private func page(
        at offset: Int64, length: Int64
    ) throws -> (start: Int64, end: Int64, size: Int64, bytes: ArraySlice<UInt8>) {
        let response = try http.send(
            "GET", "/log/", query: query + [("offset", "\(offset)"), ("byteLength", "\(length)")])
        try http.check(response)
        let head = response.body.prefix { $0 != 10 }
        let words = String(utf8: head).splitBytes(at: " ")
        let numbers = words.count > 4 ? (words[2].splitBytes(at: "-") + [words[4]]).compactMap { UInt64($0) } : []
        guard words.starts(with: ["====", "Bytes"]), numbers.count == 3, numbers.allSatisfy({ $0 < 1 << 55 }) else {
            throw http.unexpected(ServiceHTTP.isHTML(response.body) ? "an HTML page" : "a reply that is not a log")
        }
        return (Int64(numbers[0]), Int64(numbers[1]), Int64(numbers[2]), response.body.dropFirst(head.count + 1))
    }
}
