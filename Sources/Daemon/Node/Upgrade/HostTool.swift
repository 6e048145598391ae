// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Model
internal import Programs

/// Runs tar, dpkg and the programs of a package. All calls block.
enum HostTool {
    static let searchPath: String = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

    /// The daemon's environment without its settings, and without the socket for notices to systemd.
    static var environment: [String: String] {
        var variables: [String: String] = ProcessInfo.processInfo.environment.filter {
            !$0.key.hasPrefix("HIVEMIND_") && $0.key != "NOTIFY_SOCKET"
        }
        variables["PATH"] = variables["PATH"].map { "\($0):\(searchPath)" } ?? searchPath
        variables["LC_ALL"] = "C"
        return variables
    }

    /// - Returns: the program's output, errors included.
    /// - Throws: `conflict` unless the program exits with code 0 in time.
    @discardableResult
    static func run(
        _ path: String, _ arguments: [String], environment: [String: String] = Self.environment,
        seconds: Int64 = 300
    ) throws(Problem) -> String {
        let name: String = "`\(path.split(separator: "/").last ?? "")`"
        let outcome: ProgramStart.Outcome?
        do {
            outcome = try ProgramStart(path, arguments, environment: environment)
                .run(bytesMax: 256 << 10, within: .seconds(seconds))
        } catch { throw Problem(.conflict, "cannot run \(name): \(error)") }
        guard let outcome else { throw Problem(.conflict, "\(name) did not finish within \(seconds) s") }
        guard outcome.status == 0 else {
            throw Problem(.conflict, "\(name) exited with code \(outcome.status)\(lastLines(of: outcome.text))")
        }
        return outcome.text
    }

    /// The end of a program's output on one line after a colon, or nothing.
    static func lastLines(of text: String) -> String {
        let line: String = text.split(separator: "\n").suffix(3).joined(separator: "; ")
        let clean = String.UnicodeScalarView(line.unicodeScalars.suffix(400).filter { !Validation.isControl($0) })
        return clean.isEmpty ? "" : ": " + String(clean)
    }
}
