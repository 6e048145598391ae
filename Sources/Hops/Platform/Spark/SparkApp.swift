// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
public import HopsCluster
internal import HopsFiles
internal import HopsModel
internal import Model

/// A standalone Spark cluster as a Hivemind app, with the services `master`, `worker`, `driver` and `history`.
public struct SparkApp: Sendable {
    public static let name = "spark"
    /// Spark's processes authenticate each other with this secret.
    public static let secret = "hops-spark"
    /// The master's web UI, which also serves `/json/`.
    public static let webPort: UInt16 = 8080
    static let historyPort: UInt16 = 18080
    /// The event logs for the history server.
    public static let volume = "hops-spark-history"
    /// Listens on the container's loopback address, so only sessions that Hivemind has authorised reach it.
    static let driverPort: UInt16 = 7070
    private static let programPath = "/opt/hops/hops_spark_app.py"

    public var workers: Int
    /// For each worker; nil for all CPUs of its node.
    public var cores: Int?
    /// The heap of each worker's executor.
    public var memoryMebibytes: Int

    public init(workers: Int, cores: Int?, memoryMebibytes: Int) {
        (self.workers, self.cores, self.memoryMebibytes) = (workers, cores, memoryMebibytes)
    }

    /// An image of this machine's Java, and of a Python with pyspark.
    public static func image(python: String) throws -> Image {
        guard let java = Host.program(environmentValue("JAVA_HOME").map { $0 + "/bin/java" } ?? "java") else {
            throw HopsError(
                .notFound, "cannot find Java, which Spark needs",
                hint: "install it with `apt install default-jre-headless`, or set JAVA_HOME")
        }
        let home = Files.parent(Files.parent(try Files.resolve(java)))
        let unused = ["/jmods", "/src.zip", "/include", "/man", "/docs", "/demo", "/ct.sym", "_nocoops.jsa"]
        // Every node copies and unpacks the image. These large jars serve other cluster managers, the Scala shell of
        // Spark Connect, and the optional RocksDB state store.
        let unusedJars = ["kubernetes-", "spark-kubernetes", "vertx-", "volcano-", "connect-repl", "rocksdbjni"]
        var image = try Image(name)
        try image.addPython(python, packages: ["pyspark"]) { path in
            unusedJars.contains { path.containsBytes("/pyspark/jars/" + $0) }
        }
        try image.addTree(home, as: home) { unused.contains(where: $0.hasByteSuffix) }
        // Spark's start scripts, a submitted job and Hadoop's file system run these.
        try image.addPrograms([
            "bash", "env", "dirname", "head", "id", "ls", "chmod", "readlink", "stat", "rm", "getconf", "sleep",
        ])
        // The compression codecs are native libraries inside jars, so the image builder cannot see what they load.
        try image.addLibraries(["libpthread.so.0", "libdl.so.2", "librt.so.1", "libm.so.6", "libstdc++.so.6"])
        image.addText(program, as: "/opt/hops/hops_spark.py")
        image.addText(appProgram, as: programPath)
        let submit = "#!/bin/sh\nexec python3 \(programPath) submit \"$@\"\n"
        image.addText(submit, as: "/usr/bin/spark-submit", isExecutable: true)
        image.environment["JAVA_HOME"] = home
        return image
    }

    /// Creates or updates the app, and waits until its services are ready.
    public func deploy(image: String, on cluster: Cluster) throws {
        try Self.checkOwner(on: cluster)
        func service(_ role: String, replicas: Int = 1, probe: HealthCheck.Probe) -> ServiceSpec {
            var spec = ServiceSpec(name: role, image: image, replicas: replicas)
            spec.command = ["python3", Self.programPath, role]
            spec.user = "65534:65534"
            spec.workingDirectory = "/tmp"
            spec.labels = ["hops.service": role == "master" ? "spark" : "spark-\(role)"]
            spec.secrets = [FileSpec(name: Self.secret, variable: "HOPS_SPARK_SECRET")]
            spec.health = HealthCheck(probe, timeoutMilliseconds: 30_000, startPeriodMilliseconds: 600_000)
            if ["worker", "driver"].contains(role) { spec.environment["SPARK_WORKER_MEMORY"] = "\(memoryMebibytes)m" }
            return spec
        }
        // Spark's first answer on each of these paths takes seconds, so the health checks also warm them up.
        var worker = service("worker", replicas: workers, probe: .http(path: "/json/", port: 8081))
        worker.environment["SPARK_WORKER_CORES"] = cores.map { "\($0)" }
        worker.dependsOn = [ServiceDependency(service: "master", condition: .healthy)]
        var history = service("history", probe: .http(path: "/api/v1/applications?limit=1", port: Self.historyPort))
        // It drops root once it owns its directory.
        (history.user, history.mounts) = (nil, [MountSpec(source: .volume(Self.volume), target: "/data")])
        let connects = "exec 3<>/dev/tcp/127.0.0.1/\(Self.driverPort)"
        let services = [
            service("master", probe: .http(path: "/json/", port: Self.webPort)), worker, history,
            service("driver", probe: .command(["bash", "-c", connects])),
        ]
        // A shared secret is written only if the namespace has none of this name.
        let secret = AppFile(
            kind: .secret, name: Self.secret, data: SecretBytes(Array(Files.randomName().utf8)), shared: true)
        try cluster.deploy(Self.name, services: services, files: [secret], timeout: .seconds(900))
    }

    public static func delete(on cluster: Cluster) throws {
        try checkOwner(on: cluster)
        try cluster.delete(app: name)
    }

    /// An app of that name that a user deployed must stay as it is.
    private static func checkOwner(on cluster: Cluster) throws {
        guard let app = try cluster.find(AppAPI.get, name),
            !app.services.contains(where: { $0.spec.labels["hops.service"] == "spark-driver" })
        else { return }
        throw HopsError(
            .conflict, "the app `\(name)` was not created by `hops spark setup`",
            hint: "use another namespace, or set HOPS_SPARK_MASTER to its spark:// address")
    }
}
