// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import ByteText
public import HopsCluster
internal import HopsFiles
internal import HopsModel
internal import Model

/// A standalone Spark cluster as a Hivemind app, with the services `master`, `worker` and `driver`.
public struct SparkApp: Sendable {
    public static let name = "spark"
    /// Spark's processes authenticate each other with this secret.
    public static let secret = "hops-spark"
    /// The master's web UI, which also serves `/json/`.
    public static let webPort: UInt16 = 8080
    /// Listens on the container's loopback address, so only sessions that Hivemind has authorised reach it.
    static let driverPort: UInt16 = 7070
    private static let programPath = "/opt/hops/hops_spark.py"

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
                hint: "install it with `apt install openjdk-17-jre-headless`, or set JAVA_HOME")
        }
        let home = Files.parent(Files.parent(try Files.resolve(java)))
        let unused = ["/jmods", "/src.zip", "/include", "/man", "/docs", "/demo"]
        var image = try Image(name)
        try image.addPython(python, packages: ["pyspark"])
        try image.addTree(home, as: home) { unused.contains(where: $0.hasByteSuffix) }
        // Spark's start scripts and Hadoop's file system run these.
        try image.addPrograms([
            "bash", "env", "dirname", "head", "id", "ls", "chmod", "readlink", "stat", "rm", "getconf",
        ])
        // The compression codecs are native libraries inside jars, so the image builder cannot see what they load.
        try image.addLibraries(["libpthread.so.0", "libdl.so.2", "librt.so.1", "libm.so.6", "libstdc++.so.6"])
        image.addText(program, as: programPath)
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
            if role != "master" { spec.environment["SPARK_WORKER_MEMORY"] = "\(memoryMebibytes)m" }
            return spec
        }
        var worker = service("worker", replicas: workers, probe: .tcp(port: 8081))
        worker.environment["SPARK_WORKER_CORES"] = cores.map { "\($0)" }
        worker.dependsOn = [ServiceDependency(service: "master", condition: .healthy)]
        let connects = "exec 3<>/dev/tcp/127.0.0.1/\(Self.driverPort)"
        let services = [
            service("master", probe: .tcp(port: Self.webPort)), worker,
            service("driver", probe: .command(["bash", "-c", connects])),
        ]
        let isNew = try cluster.find(AppAPI.get, Self.name) == nil
        let secret = AppFile(kind: .secret, name: Self.secret, data: SecretBytes(Array(Files.randomName().utf8)))
        try cluster.deploy(Self.name, services: services, files: isNew ? [secret] : [], timeout: .seconds(900))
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
