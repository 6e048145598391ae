// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import DaemonSupport
internal import DaemonVerbs
internal import FoundationEssentials
internal import Glibc

extension UninstallCommand: DaemonTool {
    func perform() throws {
        let terminal = Terminal.current
        guard geteuid() == 0 else {
            throw CLIError(
                .permission, "only root can stop containers and unmount filesystems", hint: "run the command with sudo")
        }
        let program = try OwnProgram.path()
        let script = "\(Self.parent(Self.parent(program)))/lib/hivemind/uninstall"
        guard access(script, X_OK) == 0 else {
            let option: String = dataDir.map { (path: String) -> String in " --data-dir \(path)" } ?? ""
            throw CLIError(
                .notFound, "`\(program)` is not part of an installation: `\(script)` does not exist",
                hint: "in a source checkout, run: sudo packaging/uninstall --delete-data\(option)")
        }
        if access("/var/lib/dpkg/info/hivemind.list", F_OK) == 0, program.hasPrefix("/usr/bin/") {
            throw CLIError(
                .conflict, "Hivemind was installed as a Debian package",
                hint: keepData ? "apt-get remove hivemind" : "apt-get purge hivemind")
        }
        let directory: String = try dataDir ?? Self.directory(terminal, script: script)
        let volumes = Self.volumes(in: directory)
        if !volumes.isEmpty {
            terminal.note("volumes in `\(directory)`: \(volumes.joined(separator: ", "))")
        }
        try terminal.confirm(
            "stop all apps on this machine and remove Hivemind"
                + (keepData ? ", but keep `\(directory)`" : " and everything in `\(directory)`"), yes: yes)
        let words: [String] = [
            "/bin/sh", script, "--data-dir", directory, keepData ? "--keep-data" : "--delete-data", "--program",
        ]
        let number = OwnProgram.replace(with: words)
        throw CLIError(.general, "cannot run /bin/sh: \(errorText(number))")
    }

    /// The data directory that the caller's variables name, else the one that the service is set to use.
    /// - Parameter script: knows the latter, as it must where the program is gone.
    static func directory(_ terminal: Terminal, script: String) throws -> String {
        if terminal.setting("HIVEMIND_DATA_DIR") != nil || terminal.setting("HIVEMIND_CONFIG") != nil {
            let settings = try DaemonSettings(file: nil, terminal)
            return settings.path(nil, "data-dir") ?? DaemonConfiguration.standardDataDirectory
        }
        let (status, text) = try HostCommand.output(["/bin/sh", script, "--show-data-dir"])
        guard status == 0, text.hasPrefix("/") else {
            throw CLIError(
                .general, "`\(script)` did not report the data directory: \(text)",
                hint: "specify the directory with --data-dir DIR")
        }
        return text
    }

    private static func parent(_ path: String) -> String {
        String(path.prefix(upTo: path.lastIndex(of: "/") ?? path.startIndex))
    }

    /// `<namespace>/<name>`, at most twenty: it is a reminder, not a list.
    private static func volumes(in directory: String) -> [String] {
        func names(_ path: String) -> [String] {
            directoryEntries(path).filter { !$0.hasPrefix(".") }.sorted()
        }
        let root = "\(directory)/volumes"
        let all = names(root).flatMap { space in names("\(root)/\(space)").map { "\(space)/\($0)" } }
        return all.count > 20 ? all.prefix(20) + ["…"] : all
    }
}
