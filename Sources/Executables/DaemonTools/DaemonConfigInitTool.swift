// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import DaemonSupport
internal import DaemonVerbs
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs

extension DaemonConfigInit: DaemonTool {
    private struct Written: Encodable {
        var path: String
        var content: String
    }

    private static let questions: [(key: String, text: String, standard: String)] = [
        ("node-name", "Node name", "the host name"),
        ("data-dir", "Data directory", DaemonConfiguration.standardDataDirectory),
        ("advertise", "IPv4 address at which other nodes reach this machine", "automatic"),
        ("listen", "Additional address for the remote API", "none"),
        ("log-format", "Log format, text or json", "text"),
    ]

    func perform() throws {
        let output: Output = try shown.result()
        let terminal: Terminal = output.terminal
        let given: String? = daemon.config ?? terminal.setting("HIVEMIND_CONFIG")
        let path: String = given.map(terminal.absolutePath) ?? DaemonSettings.standardFile
        let existing: mode_t? = dryRun ? nil : DaemonConfigFile.kind(of: path)
        guard existing == nil || existing == S_IFREG else {
            throw CLIError.usage("`\(path)` is not a regular file", hint: "name a file with --config, or use --dry-run")
        }
        guard existing == nil || force else { throw Self.failure(path, EEXIST) }
        var file: DaemonConfigFile = DaemonConfigFile(daemon, terminal)
        if file.values.isEmpty, !yes, terminal.canAsk { try Self.ask(&file, terminal) }
        try file.check()
        for warning in file.warnings { terminal.note("warning: \(warning)") }
        let text: String = file.text
        if !dryRun { try write(text, to: path) }
        try output.show(encoding: Written(path: path, content: text), names: [path]) { _ in
            dryRun ? text : "wrote \(path.printable)\n"
        }
        guard !dryRun else { return }
        let hasSystemd: Bool = DaemonConfigFile.kind(of: "/run/systemd/system") != nil
        let restart: String = hasSystemd ? "systemctl restart hivemind" : "start or restart `hivemind daemon`"
        output.note(
            path == DaemonSettings.standardFile
                ? "the daemon reads the file when it starts: \(restart)"
                : "to use the file, run: hivemind daemon --config \(path.printable)")
    }

    private static func ask(_ file: inout DaemonConfigFile, _ terminal: Terminal) throws {
        terminal.note("Press Enter to keep the default in brackets.")
        for question in questions {
            while true {
                terminal.writeError(Array("\(question.text) [\(question.standard)]: ".utf8))
                guard var answer: Substring = terminal.readLine()?.drop(while: \.isWhitespace) else {
                    throw CLIError(.general, "the input ended; nothing was written", hint: "add --yes for the defaults")
                }
                while answer.last?.isWhitespace == true { answer.removeLast() }
                var changed: DaemonConfigFile = file
                if !answer.isEmpty, answer != question.standard { changed.set(question.key, String(answer)) }
                do {
                    try changed.check()
                    file = changed
                    break
                } catch let error as CLIError {
                    _ = terminal.report(error)
                }
            }
        }
    }

    /// The file appears whole or not at all.
    private func write(_ text: String, to path: String) throws {
        let target: String = realPath(path) ?? path
        var directory: String = ""
        for part in target.split(separator: "/").dropLast() {
            directory += "/\(part)"
            if mkdir(directory, 0o755) != 0, errno != EEXIST { throw Self.failure(path, errno) }
        }
        let temporary: String = "\(target).\(getpid()).part"
        do throws(FileFault) {
            let draft = try DraftFile(for: target, at: temporary, mode: 0o644)
            defer { draft.discard() }
            try draft.write(Array(text.utf8))
            try draft.sync()
            if force { return try draft.rename() }
            // Unlike `rename`, `link` fails if another process has created the file meanwhile.
            guard link(temporary, target) == 0 else { throw FileFault("link", target) }
        } catch { throw Self.failure(path, error.number) }
    }

    private static func failure(_ path: String, _ number: Int32) -> CLIError {
        if number == EEXIST {
            return CLIError(.conflict, "`\(path)` already exists", hint: "edit it, or add --force to replace it")
        }
        return CLIError(
            number == EACCES || number == EPERM ? .permission : .general,
            "cannot write `\(path)`: \(errorText(number))",
            hint: "run the command with sudo, or choose another file with --config")
    }
}
