// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Glibc
package import Logging

/// Lines for systemd's journal: it reads the level in front of a line and keeps the time itself.
package struct JournalLogHandler: LogHandler {
    package var logLevel: Logger.Level
    package var metadata: Logger.Metadata

    package init(logLevel: Logger.Level = Logger.Level.info, metadata: Logger.Metadata = [:]) {
        self.logLevel = logLevel
        self.metadata = metadata
    }

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) {
        var all = metadata.merging(event.metadata ?? [:]) { $1 }
        if let error = event.error { all["error"] = "\(error)" }
        Journal.write(Self.line("\(event.message)", all), event.level)
    }

    /// What happened, then the facts by name.
    package static func line(_ message: String, _ metadata: Logger.Metadata) -> String {
        ([message] + metadata.sorted(on: \.key).map { "\($0.key)=\($0.value)" }).joined(separator: " ")
    }
}

public enum Journal {
    /// Standard error goes to the journal. `JOURNAL_STREAM` alone does not say so: a shell hands it on to programs whose
    /// output it sends elsewhere.
    public static let isConnected: Bool = {
        guard let text = getenv("JOURNAL_STREAM").map({ String(cString: $0) }) else { return false }
        var status = stat()
        guard fstat(STDERR_FILENO, &status) == 0 else { return false }
        return text == "\(status.st_dev):\(status.st_ino)"
    }()

    /// The levels of syslog.
    package static func priority(_ level: Logger.Level) -> Int {
        switch level {
        case .trace, .debug: 7
        case .info: 6
        case .notice: 5
        case .warning: 4
        case .error: 3
        case .critical: 2
        }
    }

    /// Each line of a text is an entry of its own there, so each gets the level.
    package static func entries(_ text: String, _ level: Logger.Level) -> String {
        text.splitBytes(at: "\n").map { "<\(priority(level))>\($0)\n" }.joined()
    }

    fileprivate static func write(_ text: String, _ level: Logger.Level) {
        let bytes = Array(entries(text, level).utf8)
        // One call a message, so that those of several threads do not mix. Nobody is left to tell when it fails.
        _ = Glibc.write(STDERR_FILENO, bytes, bytes.count)
    }

    /// Why the daemon does not start, for the journal and for `systemctl status`.
    public static func fail(_ message: String, hint: String?) {
        write("error: \(message)" + (hint.map { "\nhint: \($0)" } ?? ""), .error)
        SystemdNotice.send("STATUS=\(message.split(separator: "\n").first ?? "failed")")
    }
}
