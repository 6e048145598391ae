// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import BaseText
internal import HopsFiles
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

struct SparkSubmit: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "submit", abstract: "[internal] Run a JAR or a Python file on Spark.",
        discussion: """
            If Hivemind runs the master, spark-submit runs as a Hivemind job, and otherwise on this machine. The \
            exit code is the driver's. Options go before the file. All words after it are the program's, except \
            --json; start them with -- to pass that too.

            Example:
              hops spark submit --conf spark.cores.max=4 features.py --day 2024-01-31
            """)
    @Argument(help: .init("A .jar or .py file, or its URL.", valueName: "jar|py")) var file: String
    @Argument(help: "Arguments of the program.") var arguments: [String] = []
    @Option("Main class of the JAR.", valueName: "name") var `class`: String?
    @Option(help: "Name of the application.") var name: String?
    @Option("Set a Spark property; repeatable.", valueName: "name=value") var conf: [String] = []
    @Option("More JARs for the class path; repeatable.", valueName: "files") var jars: [String] = []
    @Option(help: .init("More Python modules or .zip files; repeatable.", valueName: "files")) var pyFiles: [String] =
        []
    @Option(help: "Files for the executors' working directories; repeatable.") var files: [String] = []
    @Option("Use this master, such as local[2] or spark://HOST:PORT.", valueName: "url") var master: String?
    @Option(help: "Image of the job (default: that of the master).") var image: String?
    @Flag(help: "Return once the Hivemind job has its files.") var noWait = false
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        guard master == nil || service.url == nil else { throw HopsError(.invalid, "give either --master or --url") }
        guard conf.allSatisfy({ $0.utf8.dropFirst().contains(61) }) else {
            throw HopsError(.invalid, "invalid --conf", hint: "write NAME=VALUE")
        }
        let named = [("--class", `class`), ("--name", name)].flatMap { option, value in
            value.map { [option, $0] } ?? []
        }
        let submission = try Submission(
            file: file, arguments: arguments, options: named + conf.flatMap { ["--conf", $0] },
            lists: ["--jars": jars, "--py-files": pyFiles, "--files": files])
        let platform = try service.platform()
        let address = try master == nil ? platform.find(.spark) : nil
        let url = try master ?? address.map(masterURL) ?? masterOfJoins(platform)
        guard url != nil || image == nil else { throw Platform.notFound(.spark) }
        if let url, var job = try SubmitJob(submission, master: url, at: address, image: image, on: platform) {
            return try follow(&job, on: platform)
        }
        guard !noWait else {
            throw HopsError(.invalid, "--no-wait needs a Hivemind job", hint: "run `hops spark setup`, or give --image")
        }
        if url == nil { Platform.fallback(from: .spark, to: "the output of spark-submit with its default master") }
        let status = try submission.runLocally(master: url, keepsOutputFree: service.global.json)
        let summary: Value = [
            "state": .text(status == 0 ? "completed" : "failed"), "exitCode": Value(status),
            "source": .text("local"),
        ]
        if service.global.json { try service.output.json(summary) }
        if status != 0 { try fail(HopsError(.failed, "spark-submit exited with code \(status)"), code: Int(status)) }
    }

    private func masterURL(at address: ServiceAddress) throws -> String {
        let master = try SparkMaster(at: address)
        guard master.url.hasBytePrefix("spark://") else { throw try ServiceHTTP(address).unexpected() }
        guard master.status == "ALIVE" else {
            throw HopsError(
                .unreachable, "\(address.subject) is \(master.status)", hint: "give the active master with --url")
        }
        if !master.workers.contains(where: { $0.state == "ALIVE" }) { Output.warn("the master has no live worker") }
        return master.url
    }

    /// The master of `--engine spark`, unless that is an app.
    private func masterOfJoins(_ platform: Platform) -> String? {
        (environmentValue("HOPS_SPARK_MASTER") ?? platform.settings.config["spark_master"])
            .flatMap { $0.hasBytePrefix("hivemind://") ? nil : $0 }
    }

    private func follow(_ job: inout SubmitJob, on platform: Platform) throws {
        let id = job.job
        Output.note("started job \(id); it runs until it ends or you run `hivemind job cancel \(id)`")
        if !noWait {
            let (output, errors) = (FileWriter(1, name: "standard output"), FileWriter(2, name: "standard error"))
            try job.wait(on: platform) { line, isError in
                let writer = isError || service.global.json ? errors : output
                try writer.write(printableLog(line) + "\n")
                try writer.flush()
            }
        }
        if service.global.json { try service.output.json(job, source: "hivemind") }
        if noWait { return try service.output.remark(id) }
        guard !job.hasCompleted else { return }
        let hint = job.application.map { "run `hops spark logs \($0)` for the executors' logs" }
        let message = "job `\(id)` \(job.state == "failed" ? "failed" : "was \(job.state)")"
        try fail(
            HopsError(.failed, message + (job.reason.map { ": \($0)" } ?? ""), hint: hint), code: job.exitCode ?? 1)
    }

    private func fail(_ error: HopsError, code: Int) throws {
        Output.report(error)
        throw ExitCode((1...255).contains(code) ? Int32(code) : 1)
    }
}

/// Puts `--` after the file of `hops spark submit`. The root command would otherwise take options such as `--host`
/// away from the submitted program. Other command lines stay as they are.
public func separatingSparkArguments(_ words: [String]) -> [String] {
    var (positionals, index) = ([String](), 0)
    while index < words.count, positionals.count < 3, words[index] != "--" {
        let word = words[index]
        let isFlag = ["--json", "--no-wait", "--help", "-h"].contains(word) || word.containsBytes("=")
        if !word.hasBytePrefix("-") { positionals.append(word) } else if !isFlag { index += 1 }
        index += 1
    }
    guard positionals.count == 3, positionals.starts(with: ["spark", "submit"]) else { return words }
    let rest = words[index...]
    guard rest.drop(while: { $0 == "--json" }).first != "--" else { return words }
    let end = rest.firstIndex(of: "--") ?? rest.endIndex
    let json = rest[..<end].filter { $0 == "--json" }
    return Array(words[..<index]) + json + ["--"] + rest[..<end].filter { $0 != "--json" } + rest[end...]
}
