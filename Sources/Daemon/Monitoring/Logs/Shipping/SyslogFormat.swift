// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Lines as RFC 5424 writes them. Pure.
enum SyslogFormat {
    /// What every receiver takes without cutting is 2 KiB; most take 8, which fit a datagram.
    static let datagramBytesMax = 8 << 10

    /// All of a batch, each message with its length before it, as RFC 6587 and 5425 have it for TCP and TLS.
    static func frames(_ batch: LogBatch) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(batch.bytes + batch.count * 150)
        for part in batch.parts {
            for line in part.lines {
                let message = message(line, of: part.source)
                bytes.append(contentsOf: "\(message.count) ".utf8)
                bytes += message
            }
        }
        return bytes
    }

    /// As Docker does it: facility 3, daemons; severity 6 for standard output and 3 for standard error.
    static func message(_ line: TaskLogLine, of source: LineSource, textBytesMax: Int = .max) -> [UInt8] {
        var bytes = Array("<\(line.stream == .stdout ? 30 : 27)>1 ".utf8)
        line.at.append(to: &bytes)
        // The number is the one for examples: none was given to Hivemind. Names have nothing that would need an escape.
        let replica = source.replica.map { " replica=\"\($0)\"" } ?? ""
        let facts =
            "namespace=\"\(source.app.namespace)\" service=\"\(source.service)\"\(replica) stream=\"\(line.stream.rawValue)\""
        let head = [word(source.node, 255), word(source.app.name, 48), word(source.task.raw, 128), "-"]
        bytes.append(contentsOf: " \(head.joined(separator: " ")) [hivemind@32473 \(facts)] ".utf8)
        bytes.append(contentsOf: LogBatch.cut(line.text, to: textBytesMax).utf8)
        return bytes
    }

    /// Of a header: visible ASCII, or `-` for nothing.
    private static func word(_ text: String, _ most: Int) -> String {
        let clean = text.utf8.filter { $0 > 32 && $0 < 127 }.prefix(most)
        return clean.isEmpty ? "-" : String(decoding: clean, as: UTF8.self)
    }
}
