// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import DaemonSupport
internal import Model

/// `GET /containers/{name}/top`
enum ContainerProcesses {
    static func reply(_ container: DockerContainer, _ request: DockerRequest) async throws -> DockerReply {
        let titles: [String] = try titles(for: request.query("ps_args") ?? "-ef")
        guard container.isUp, let task = container.task else {
            throw DockerError(409, "container \(container.id) is not running")
        }
        var processes: [TaskProcess] = try await request.call(TaskAPI.processes, task.raw).items
        if request.isRedacted {
            // Entry points often expand a secret into the arguments of the program that they start.
            for index in processes.indices {
                processes[index].command = String(processes[index].command.prefix { $0 != " " })
            }
        }
        let rows: [JSONValue] = processes.map { process in .texts(titles.map { cell($0, process) }) }
        let headings: [String] = titles.map { $0 == "ARGS" || $0 == "COMM" ? "COMMAND" : $0 }
        return .json(["Titles": .texts(headings), "Processes": .array(rows)])
    }

    private static let columns: [String] = [
        "UID", "USER", "PID", "PPID", "C", "%CPU", "RSS", "STIME", "START", "TTY", "STAT", "TIME", "CMD", "COMMAND",
        "ARGS", "COMM",
    ]

    static func titles(for arguments: String) throws -> [String] {
        let words: [Substring] = arguments.split(separator: " ")
        if arguments.allSatisfy({ "-Aefw".contains($0) }) {
            return ["UID", "PID", "PPID", "C", "STIME", "TTY", "TIME", "CMD"]
        }
        if arguments.allSatisfy({ "-auxw".contains($0) }) {
            return ["USER", "PID", "%CPU", "RSS", "TTY", "STAT", "START", "TIME", "COMMAND"]
        }
        let chosen: [String] = (words.last ?? "").split(separator: ",").map { $0.uppercased() }
        guard words.count == 2, ["-o", "-eo"].contains(words[0]), chosen.count <= columns.count,
            chosen.allSatisfy(columns.contains)
        else {
            throw DockerError(
                400, "unsupported ps_args: use -ef, aux, or -o with \(columns.joined(separator: ",").lowercased())")
        }
        return chosen
    }

    private static func cell(_ title: String, _ process: TaskProcess) -> String {
        let seconds: Int64 = process.cpuMilliseconds / 1000
        switch title {
        case "UID", "USER": return process.user
        case "PID": return String(process.pid)
        case "PPID": return String(process.parentPid)
        case "C", "%CPU": return String(process.cpuMilliseconds * 100 / max(1, Clock.now() - process.startedAt))
        case "RSS": return String(process.memoryBytes / 1024)
        case "STIME", "START": return String(process.startedAt.description.dropFirst(11).prefix(5))
        case "COMM": return String(process.command.prefix { $0 != " " }.split(separator: "/").last ?? "")
        case "TTY": return "?"
        case "STAT": return process.state
        case "TIME":
            let parts: [Int64] = [seconds / 3600, seconds / 60 % 60, seconds % 60]
            return parts.map { $0 < 10 ? "0\($0)" : "\($0)" }.joined(separator: ":")
        default: return process.command
        }
    }
}
