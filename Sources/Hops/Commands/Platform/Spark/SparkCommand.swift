// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsCluster
internal import HopsFiles
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

public struct SparkCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "spark",
        abstract: "[internal] Run and inspect Spark applications, and the cluster for --engine spark.",
        subcommands: [
            SparkStatus.self, SparkLogsCommand.self, SparkHistoryCommand.self, SparkSubmit.self, SparkSetup.self,
            SparkDelete.self,
        ])

    public init() {}
}

struct SparkSetup: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "setup", abstract: "Run Spark as an app on the Hivemind cluster, or change its size.",
        discussion: "The image is built from this machine's Java and pyspark. No registry is needed.")
    @Option(help: .init("Number of workers.", valueName: "n")) var workers = 2
    @Option("CPU cores of each worker (default: all of its node).", valueName: "n") var cores: Int?
    @Option(help: .init("Memory of each worker, such as 512m or 8g.", valueName: "size")) var memory = "2g"
    @Option("Python that has pyspark (HOPS_PYTHON, default python3).", valueName: "path") var python: String?
    @OptionGroup var global: GlobalOptions

    func run() throws {
        guard (1...1000).contains(workers), (1...1000).contains(cores ?? 1) else {
            throw HopsError(.invalid, "--workers and --cores must be between 1 and 1000")
        }
        let app = SparkApp(workers: workers, cores: cores, memoryMebibytes: try mebibytes())
        let (cluster, isStoreOnCluster) = try findCluster(global)
        let image = try cluster.ensure(SparkApp.image(python: python ?? environmentValue("HOPS_PYTHON") ?? "python3")) {
            try global.output.remark("Uploading the image of Spark (\($0 >> 20) MiB)")
        }
        try app.deploy(image: image, on: cluster)
        if isStoreOnCluster { try cluster.setIdentityOfStore(isGranted: true) }
        if !isStoreOnCluster { try Settings.updateConfig(["spark_master": cluster.address.description]) }
        let summary: Value = [
            "app": .text(SparkApp.name), "master": .text(cluster.address.description),
            "workers": Value(workers), "image": .text(image),
        ]
        try global.output.done(
            summary, "Spark is running with \(counted(workers, "worker")). Use it with --engine spark.")
    }

    private func mebibytes() throws -> Int {
        let digits = memory.prefix { $0.isASCII && $0.isNumber }
        let factors = ["m": 1, "mb": 1, "mi": 1, "mib": 1, "g": 1024, "gb": 1024, "gi": 1024, "gib": 1024]
        guard let count = UInt32(digits), let factor = factors[memory.dropFirst(digits.count).lowercased()],
            Int(count) * factor >= 512
        else { throw HopsError(.invalid, "invalid --memory `\(memory)`", hint: "write 512m or more, such as 8g") }
        return Int(count) * factor
    }
}

struct SparkDelete: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete the Spark app. The volume with its history stays.")
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let cluster = try findCluster(global).cluster
        try SparkApp.delete(on: cluster)
        try cluster.setIdentityOfStore(isGranted: false)
        if try global.settings().config["spark_master"] == cluster.address.description {
            try Settings.updateConfig(["spark_master": nil])
        }
        try global.output.done(["app": SparkApp.name], "Deleted the app \(SparkApp.name)")
    }
}

/// The cluster that runs the store, or else the one that the `hivemind` command uses.
private func findCluster(_ global: GlobalOptions) throws -> (cluster: Cluster, runsStore: Bool) {
    guard let host = try global.settings().host else { return (try Cluster(), false) }
    return (try Cluster(host: host), true)
}
