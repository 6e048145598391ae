// SPDX-License-Identifier: Apache-2.0
internal import APIClient

/// What systemd keeps of the daemon's output.
enum DaemonJournal {
    private static let limit = Duration.seconds(20)
    private static let linesMax = "5000"
    private static let bytesMax = 4 << 20

    /// The last lines, oldest first. Blocking.
    static func lines() throws(CLIError) -> [UInt8] {
        // The newest first: what is too much is old.
        let output = try CredentialProgram.run(
            ["journalctl", "-u", "hivemind", "-n", linesMax, "-r", "-o", "short-iso", "--no-pager", "-q"], input: "",
            limit: limit, bytesMax: bytesMax)
        guard !output.isEmpty else {
            throw CLIError(
                .general, "the systemd journal has no entries for unit `hivemind`, or you lack permission to read them")
        }
        let newline = UInt8(ascii: "\n")
        var lines: [ArraySlice<UInt8>] = output.split(separator: newline)
        // The last one was cut off.
        if output.last != newline { lines.removeLast() }
        var text: [UInt8] = []
        for line in lines.reversed() {
            text += line
            text.append(newline)
        }
        return text
    }
}
