// SPDX-License-Identifier: Apache-2.0

/// One frame of a stream of server-sent events.
public struct EventFrame: Sendable, Hashable {
    public var id: String?
    public var event: String?
    public var data: [UInt8] = []

    /// Reads lines; a frame ends with an empty one. Comments and unknown fields count for nothing.
    struct Reader {
        private var frame = EventFrame()
        private var isEmpty = true

        /// - Parameter line: without its end.
        mutating func take(_ line: [UInt8]) -> EventFrame? {
            let line = line.last == UInt8(ascii: "\r") ? line.dropLast() : line[...]
            guard !line.isEmpty else {
                defer { self = Reader() }
                return isEmpty ? nil : frame
            }
            let colon = line.firstIndex(of: UInt8(ascii: ":")) ?? line.endIndex
            var value = line[colon...].dropFirst()
            if value.first == UInt8(ascii: " ") { value = value.dropFirst() }
            switch String(utf8: line[..<colon]) {
            case "id": frame.id = String(utf8: value)
            case "event": frame.event = String(utf8: value)
            case "data": frame.data += (frame.data.isEmpty ? [] : [UInt8(ascii: "\n")]) + value
            default: return nil
            }
            isEmpty = false
            return nil
        }
    }
}
