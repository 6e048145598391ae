// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Glibc
package import Logging
package import Model
internal import Programs
internal import Synchronization

/// Writes each log message to standard error as one JSON object on one line.
package struct JSONLogHandler: LogHandler {
    package var logLevel: Logger.Level = .info
    package var metadata: Logger.Metadata = [:]

    package init() {}

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) {
        var all: Logger.Metadata = metadata.merging(event.metadata ?? [:]) { $1 }
        if let error = event.error { all["error"] = "\(error)" }
        Self.write("\(event.message)", event.level, all)
    }

    /// Logs why the daemon does not start, and reports it to `systemctl status`.
    package static func fail(_ message: String, hint: String?) {
        write(message, .error, hint.map { ["hint": .string($0)] } ?? [:])
        SystemdNotice.send("STATUS=\(message.split(separator: "\n").first ?? "failed")")
    }

    /// A metadata key that is also the name of a fixed field gets the prefix `field_`.
    package static func line(
        _ message: String, _ level: Logger.Level, _ metadata: Logger.Metadata, at time: Timestamp
    ) -> String {
        var fields: [(name: String, value: String)] = [
            ("time", time.description), ("level", level.rawValue), ("message", message),
        ]
        let fixed: [String] = fields.map { $0.name }
        for key in metadata.keys.sorted() {
            fields.append((fixed.contains(key) ? "field_\(key)" : key, metadata[key]?.description ?? ""))
        }
        let members: [String] = fields.map {
            JSONValue.text($0.name).jsonText + ":" + JSONValue.text($0.value).jsonText
        }
        return "{" + members.joined(separator: ",") + "}\n"
    }

    private static func write(_ message: String, _ level: Logger.Level, _ metadata: Logger.Metadata) {
        // The journal removes this prefix and keeps it as the priority of the entry.
        let priority: String = Journal.isConnected ? "<\(Journal.priority(level))>" : ""
        let bytes: [UInt8] = Array((priority + line(message, level, metadata, at: Clock.now())).utf8)
        // A pipe may split a long write. The lock keeps the parts of one line together.
        writing.withLock { _ in _ = writeAll(bytes, to: STDERR_FILENO) }
    }

    private static let writing: Mutex<Void> = Mutex(())
}
