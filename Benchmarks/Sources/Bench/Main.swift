// SPDX-License-Identifier: Apache-2.0
import Foundation

@main
enum Main {
    static let sections = [
        "start", "daemon", "idle", "memory", "hundred", "replicas", "pull", "names", "network", "programs", "overlay",
        "consensus", "writes", "loss", "cluster", "scheduler", "requests", "traffic", "endpoint", "logs", "exec", "run",
        "cp",
    ]
    /// Those that start what they need themselves, or need nothing.
    private static let alone: Set = [
        "overlay", "consensus", "writes", "loss", "cluster", "scheduler", "traffic", "endpoint",
    ]

    static func main() {
        signal(SIGPIPE, SIG_IGN)
        let arguments = Array(CommandLine.arguments.dropFirst())
        do {
            switch arguments.first {
            case "serve": try NetworkBench.serve()
            case "sink": try NetworkBench.sink()
            case "cross" where arguments.count == 2: try NetworkBench.cross(arguments[1])
            case "overlay-node" where arguments.count == 3:
                try OverlayBench.prepareNode(arguments[1], number: Int(arguments[2]) ?? 1)
            case "ask" where arguments.count == 4:
                try NetworkBench.ask(arguments[1], arguments[2], rounds: Int(arguments[3]) ?? 20)
            default: try measure(Set(arguments.isEmpty ? sections : arguments))
            }
        } catch {
            FileHandle.standardError.write(Data("error: \(error)\n".utf8))
            exit(1)
        }
    }

    private static func measure(_ words: Set<String>) throws {
        // Some of the apps that requests are sent to stand for that section.
        let kinds = words.intersection(RequestBench.kinds.map { $0.word })
        var wanted = kinds.isEmpty ? words : words.subtracting(kinds).union(["requests"])
        if wanted.remove("sessions") != nil { wanted.formUnion(SessionsBench.words) }
        if let unknown = wanted.subtracting(sections).first {
            throw BenchError("`\(unknown)` is unknown\nhint: give some of \(sections.joined(separator: " "))")
        }
        let environment = ProcessInfo.processInfo.environment
        guard let directory = environment["DIRECTORY"], let binaries = environment["BINARIES"] else {
            throw BenchError("DIRECTORY and BINARIES are not set\nhint: start it as Benchmarks/run")
        }
        let rounds = max(3, environment["ROUNDS"].flatMap { Int($0) } ?? 15)
        let report = Report()
        if !wanted.isSubset(of: alone) {
            try measureNode(wanted, kinds, Node(directory: directory, binaries: binaries), report, rounds: rounds)
        }
        if wanted.contains("overlay") {
            try OverlayBench(directory: directory, report: report, rounds: rounds).run()
        }
        if wanted.contains("endpoint") { try EndpointBench(directory: directory, report: report, rounds: rounds).run() }
        let clusters = ClusterBench(directory: directory, binaries: binaries, report: report, rounds: rounds)
        if wanted.contains("loss") { try clusters.runLoss() }
        if wanted.contains("cluster") { try clusters.run() }
        if wanted.contains("traffic") {
            try TrafficBench(
                directory: directory, binaries: binaries, report: report,
                requests: environment["REQUESTS"].flatMap { Int($0) } ?? 1_000_000,
                changes: environment["CHANGES"].flatMap { Int($0) } ?? 20
            ).run()
        }
        if wanted.contains("consensus") || wanted.contains("writes") {
            try ConsensusBench(
                directory: directory, binaries: binaries, members: environment["MEMBERS"].flatMap { Int($0) } ?? 3,
                report: report, rounds: environment["ROUNDS"].flatMap { Int($0) } ?? 10,
                seconds: environment["SECONDS_EACH"].flatMap { Int($0) } ?? 2,
                objects: environment["OBJECTS"].flatMap { Int($0) } ?? 100_000
            ).run(isWhole: wanted.contains("consensus"))
        }
        if wanted.contains("scheduler") {
            try SchedulerBench(binaries: binaries, report: report, rounds: min(rounds, 10)).run()
        }
        print("\nload average at the end \(Machine.load)")
        guard report.failed.isEmpty else { throw BenchError("failed: \(report.failed.joined(separator: ", "))") }
    }

    /// - Parameter kinds: of apps that requests are sent to; none means all.
    private static func measureNode(
        _ wanted: Set<String>, _ kinds: Set<String>, _ node: Node, _ report: Report, rounds: Int
    ) throws {
        try node.start()
        defer { node.kill9() }
        try Program.run([
            node.hivemind, "image", "import", "\(node.directory)/image.tar", "--name", node.image, "--socket",
            node.socket,
        ])
        func part(_ words: String..., body: () throws -> Void) {
            let asked = words.filter { wanted.contains($0) }
            if !asked.isEmpty { report.attempt(asked.joined(separator: " "), body) }
        }
        part("daemon") { try DaemonBench(node: node, report: report, rounds: rounds).measureStart() }
        part("idle") { try DaemonBench(node: node, report: report, rounds: rounds).measureIdle() }
        part("start") { try StartBench(node: node, report: report, rounds: rounds).run() }
        part("pull") { try PullBench(node: node, report: report, rounds: min(rounds, 10)).run() }
        part("memory", "names") {
            try FiftyBench(node: node, report: report, rounds: rounds)
                .run(memory: wanted.contains("memory"), names: wanted.contains("names"))
        }
        part("network") { try NetworkBench(node: node, report: report, rounds: rounds).run() }

        var docker: DockerNode?
        if !wanted.isDisjoint(with: ["logs", "exec", "run", "cp", "replicas"]) {
            report.attempt("dockerd") { docker = try startDocker(node, report, hasBridge: true) }
        }
        part("logs") { try LogsBench(node: node, docker: docker, report: report, rounds: rounds).run() }
        part("exec", "run", "cp") {
            let megabytes = ProcessInfo.processInfo.environment["MEGABYTES"].flatMap { Int($0) } ?? 1000
            try SessionsBench(node: node, docker: docker, report: report, rounds: rounds, megabytes: megabytes)
                .run(wanted)
        }
        part("replicas", "hundred") {
            try HundredBench(node: node, docker: docker, report: report)
                .run(time: wanted.contains("replicas"), memory: wanted.contains("hundred"))
        }
        docker?.stop()

        part("requests") {
            let count = ProcessInfo.processInfo.environment["REQUESTS"].flatMap { Int($0) } ?? 100_000
            let swarm = try startDocker(node, report, hasBridge: false)
            try RequestBench(node: node, docker: swarm, report: report, requests: count)
                .run(kinds.isEmpty ? Set(RequestBench.kinds.map { $0.word }) : kinds)
        }
        part("programs") { try ProgramsBench(node: node, report: report, rounds: rounds).run() }
    }

    /// - Returns: nil with `DOCKER=0`, and where there is none.
    private static func startDocker(_ node: Node, _ report: Report, hasBridge: Bool) throws -> DockerNode? {
        guard ProcessInfo.processInfo.environment["DOCKER"] != "0" else { return nil }
        let docker = try DockerNode(directory: node.directory, hasBridge: hasBridge)
        if docker == nil { report.note("dockerd is not installed: nothing of Docker stands beside ours") }
        return docker
    }
}
