// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import CHopsSpark
internal import HopsCluster
internal import HopsFiles
internal import HopsModel
public import HopsStorage
public import HopsViews

/// Runs a join on Spark. hops_spark.py is the driver.
/// - Parameter master: `local[N]`, `spark://HOST:PORT`, or `hivemind://...` for the app of `hops spark setup`. The
///   default is that app for a store on a cluster, and `local[*]` otherwise.
/// - Returns: Parquet files in the scratch directory.
public func joinOnSpark(_ task: JoinTask, master: String?, in context: StoreContext) throws -> [String] {
    let hasIdentity = environmentValue("HIVEMIND_TOKEN_FILE") != nil
    // The store's container gets its identity from `hops spark setup`, and has no Java for a local Spark.
    let isStoreApp = environmentValue("HOPS_HOST") == "http://127.0.0.1:\(ClusterStore.sessionPort)"
    if master == nil, !hasIdentity, isStoreApp, !context.store.isLocal { throw SparkApp.missing }
    let master = master ?? (hasIdentity ? "hivemind://" : "local[*]")
    let query = SparkQuery(task)
    let output = try context.scratchPath()
    try Files.ensureDirectory(output)
    let timeout = Duration.seconds(try parseSeconds(environmentValue("HOPS_QUERY_TIMEOUT") ?? "6h"))
    context.progress(context.job?.progress ?? 0, "joining on Spark")
    if let address = try ClusterAddress(host: master) {
        return try runInApp(query, on: Cluster(address), into: output, timeout: timeout)
    }
    guard master == "local" || master.hasBytePrefix("local[") || master.hasBytePrefix("spark://") else {
        throw HopsError(
            .invalid, "invalid Spark master `\(master)`",
            hint: "set HOPS_SPARK_MASTER to local[N], spark://HOST:PORT or hivemind://NAMESPACE")
    }
    let program = try context.scratchPath(".py")
    try Files.write(program) { try $0.write(SparkApp.program) }
    let name = environmentValue("HOPS_PYTHON") ?? "python3"
    guard let python = Host.program(name) else {
        throw HopsError(
            .failed, "cannot find `\(name)`, which Spark needs",
            hint: "install Python 3, or set HOPS_PYTHON to its path")
    }
    let job: Value = [
        "master": .text(master), "sql": .text(query.sql),
        "files": .list(query.files.map(Value.text)), "output": .text(output),
    ]
    let outcome = try ChildProcess.run(python, ["-B", program], input: job.jsonBytes, timeout: timeout) { _ in }
    guard let reply = try? Value(json: Files.text(output + "/reply.json")) else {
        let reason = outcome.errors.splitBytes(at: "\n").last ?? "no output"
        throw HopsError(.failed, "the Spark driver exited with code \(outcome.status): \(reason.prefix(500))")
    }
    return try resultFiles(in: reply).map { "\(output)/\($0.name)" }
}

extension SparkApp {
    static var program: String { String(cString: hops_spark_program()) }
    static var appProgram: String { String(cString: hops_spark_app_program()) }
    static var missing: HopsError {
        HopsError(.notFound, "Spark does not run on this cluster", hint: "start it with `hops spark setup`")
    }
}

/// - Throws: the error of the driver, if the reply is one.
func resultFiles(in reply: Value) throws -> [(name: String, bytes: Int64)] {
    guard let files = reply["files"]?.members else {
        let hint = reply["hint"].flatMap { $0.isNull ? nil : $0.plainText }
        throw HopsError(.failed, "Spark failed: \(reply["error"]?.plainText ?? "its reply is invalid")", hint: hint)
    }
    return files.map { ($0.name, $0.value.integer ?? 0) }
}
