// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import Model
internal import Store
internal import TaskInspection

/// The main process keeps ending without an error: it moves to the background, or has nothing to do.
enum EarlyExitRule {
    private static let foreground: [String: [String]] = [
        "nginx": ["-g", "daemon off;"], "apache2ctl": ["-DFOREGROUND"], "apachectl": ["-DFOREGROUND"],
        "httpd": ["-DFOREGROUND"], "sshd": ["-D"], "cron": ["-f"], "crond": ["-f"], "dnsmasq": ["-k"],
        "php-fpm": ["-F"], "lighttpd": ["-D"], "rsyslogd": ["-n"], "syslogd": ["-n"], "supervisord": ["-n"],
        "squid": ["-N"], "named": ["-g"], "haproxy": ["-db"], "redis-server": ["--daemonize", "no"],
    ]
    private static let interactive: Set<String> = [
        "sh", "ash", "bash", "dash", "zsh", "python", "python3", "node", "irb",
    ]

    static func find(_ task: ExaminedTask) -> Finding? {
        // An exit with code 0 leaves no incident.
        let status: TaskStatus = task.row.status
        let isWaiting: Bool = status.restarts >= 3 && status.reason?.code == .completed && task.row.goal == .run
        let isQuick: Bool = task.facts.now - task.row.createdAt < Int64(status.restarts) * 10_000
        let hasFailedRelease: Bool = task.failedRollout?.reason?.code == .crashLoop && task.usage == nil
        guard task.incident == nil, task.row.spec.otherContainers.isEmpty, task.spec.restart == .always,
            task.isLooping || isWaiting && isQuick || hasFailedRelease
        else { return nil }
        let message: String = "the main process exits with code 0 soon after each start"
        let command: [String] = task.inspected.command
        let arguments: [String] = Array(command.dropFirst(task.inspected.entrypointWords))
        if arguments.count == 1, let name = arguments[0].splitBytes(at: "/").last, interactive.contains(name) {
            return task.finding(
                "exits_immediately", "\(message), because `\(name)` has no terminal and nothing to run",
                fix: "give it the command of your server, or keep it running for `hivemind exec`",
                command: ["sleep", "infinity"])
        }
        if let (name, words) = inForeground(arguments, task) {
            return task.finding(
                "exits_immediately", "\(message), because `\(name)` moves to the background",
                fix: "run it in the foreground", command: words)
        }
        return task.finding(
            "exits_immediately", message,
            fix: "run a server in the foreground, and not as a daemon; for work that ends, use `hivemind job run` or "
                + "`--restart on-failure`")
    }

    /// The arguments with the flag that keeps a known server in the foreground. It may be the last command of `sh -c`.
    private static func inForeground(_ arguments: [String], _ task: ExaminedTask) -> (String, [String])? {
        let script: String? =
            arguments.dropLast().last == "-c" && arguments.count <= 3 && arguments[0].hasByteSuffix("sh")
            ? arguments.last : nil
        let last: Substring? = script?.split { ";&\n".contains($0) }.last
        let words: [String] = (last?.splitBytes(at: " ") ?? arguments).filter { $0 != "exec" }
        guard let name = words.first?.splitBytes(at: "/").last, var flags = foreground[name],
            script?.contains(where: "#|".contains) != true, last.map({ script?.hasSuffix($0) == true }) != false
        else { return nil }
        // BusyBox has a server of the same name as Apache's.
        if name == "httpd", !task.inspected.variables.contains("HTTPD_PREFIX"), !words.contains("-k") { flags = ["-f"] }
        let isSet: Bool = words.contains { $0.containsBytes("FOREGROUND") || $0.hasBytePrefix(flags[0]) }
        guard !isSet, !words.contains(where: ["-t", "-v", "-V", "--help", "--version"].contains) || name == "httpd"
        else { return nil }
        return (
            name, script.map { arguments.dropLast() + ["\($0) \(ExaminedTask.quoted(flags))"] } ?? arguments + flags
        )
    }
}
