// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import BaseText
internal import HopsCluster
internal import HopsModel
internal import HopsTerminal
internal import Model

/// The logs of one application: its driver's from Hivemind or a worker, and its executors' from the workers.
public struct SparkLogs {
    /// `process` is `driver` or `executor N`, and `stream` is `stdout` or `stderr`.
    public typealias Receiver = (_ process: String, _ stream: String, _ text: String) throws -> Void

    private let id: String
    private let platform: Platform
    private let address: ServiceAddress
    private let master: SparkMaster
    private let tail: Int?
    private let tasks: [TaskView]

    /// - Parameters:
    ///   - id: of an application, or of a driver in cluster deploy mode.
    ///   - tail: the number of last lines of each log; nil for all.
    public init(of id: String, on platform: Platform, tail: Int?) throws {
        guard !id.isEmpty, id.utf8.count <= 200,
            id.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) })
        else {
            throw HopsError(.invalid, "invalid application ID `\(id)`", hint: "`hops spark status --all` lists the IDs")
        }
        (self.id, self.platform, self.tail) = (id, platform, tail)
        address = try platform.require(.spark)
        master = try SparkMaster(at: address)
        tasks = try address.isForwarded ? platform.tasks() : []
    }

    /// Reads all logs that it can.
    /// - Parameter wanted: the IDs of executors; nil for all.
    /// - Throws: at the end, if a worker failed or a requested log does not exist.
    public func read(driver wantsDriver: Bool, executors wanted: [String]?, _ receive: Receiver) throws {
        if let driver = master.drivers.first(where: { $0.id == id }) { return try read(driver, receive) }
        let hasDriver = try wantsDriver && (readDriverInHivemind(receive) || readDriverOnWorker(receive))
        let (executors, failure) = try wanted == [] ? ([], nil) : findExecutors()
        for (name, http) in executors where wanted?.contains(name) ?? true {
            try read([("appId", id), ("executorId", name)], from: http, as: "executor \(name)", receive)
        }
        guard hasDriver || !executors.isEmpty || master.applications.contains(where: { $0.id == id }) else {
            throw HopsError(
                .notFound, "the Spark master has no application `\(id)`",
                hint: HopsError.hint(for: id, among: master.applications.map(\.id)))
        }
        if let failure { throw failure }
        if let name = wanted?.first(where: { name in !executors.contains { $0.id == name } }) {
            throw HopsError(
                .notFound, "no live worker has executor `\(name)` of `\(id)`",
                hint: HopsError.hint(for: name, among: executors.map(\.id)))
        }
        if wantsDriver, !hasDriver {
            let message = "cannot find the driver's log; a driver in client mode prints it where it was started"
            guard wanted == nil else { throw HopsError(.notFound, message) }
            Output.note(message)
        }
        if executors.isEmpty, wanted == nil { Output.note("no live worker has an executor of this application") }
    }

    /// The master does not list executors, so all workers are queried.
    private func findExecutors() throws -> ([(id: String, http: ServiceHTTP)], failure: HopsError?) {
        let workers = try master.workers.filter { $0.state != "DEAD" }.map(connect)
        var (executors, failures) = ([(id: String, http: ServiceHTTP)](), [HopsError]())
        for start in stride(from: 0, to: workers.count, by: 32) where failures.count < 32 {
            let batch = Array(workers[start...].prefix(32))
            let replies = concurrently(batch, within: address.timeout * 2 + .seconds(5)) { [id] http in
                let reply = try http.json("GET", "/json/")
                guard let running = reply["executors"]?.list else { throw http.unexpected() }
                return (running + (reply["finishedexecutors"]?.list ?? [])).filter { $0.text("appid") == id }
                    .map { $0.text("id") }
            }
            for (http, reply) in zip(batch, replies) {
                switch reply ?? .failure(HopsError(.timedOut, "\(http.address.subject) did not respond")) {
                case .success(let names): executors += names.map { ($0, http) }
                case .failure(let error): failures.append(HopsError(wrapping: error))
                }
            }
        }
        let failure = failures.first.map {
            let reason = $0.message.replacingBytes(ServiceKind.spark.title, with: "the worker")
            return HopsError(
                $0.code, "the logs of \(counted(failures.count, "worker")) are missing: \(reason)",
                hint: "run this where the workers' web UIs are reachable, such as in `hops terminal`")
        }
        return (executors.sorted { ($0.id.count, $0.id) < ($1.id.count, $1.id) }, failure)
    }

    private func connect(to worker: SparkMaster.Worker) throws -> ServiceHTTP {
        let named = try ServiceAddress(kind: .spark, parsing: worker.webUrl, foundBy: "the master's list of workers")
        var forward: (@Sendable (UInt16?) throws -> PortForward)?
        if let cluster = platform.cluster, let task = tasks.first(where: { $0.address?.description == named.host }) {
            forward = { try cluster.forward(app: task.app, task: task.id.raw, port: named.port, localPort: $0) }
        }
        var other = address.sibling(host: named.host, port: named.port, forward: forward)
        (other.scheme, other.path) = (named.scheme, named.path)
        // Credentials that were given for TLS must not travel in plain text.
        if address.scheme == "https", named.scheme != "https" {
            (other.user, other.password, other.token) = (nil, nil, nil)
        }
        return try ServiceHTTP(other)
    }

    private func read(_ query: ServiceHTTP.Query, from http: ServiceHTTP, as process: String, _ receive: Receiver)
        throws
    {
        for stream in ["stderr", "stdout"] {
            try WorkerLog(http: http, query: query + [("logType", stream)]).read(tail: tail) {
                try receive(process, stream, $0)
            }
        }
    }

    private func read(_ driver: SparkMaster.Driver, _ receive: Receiver) throws {
        guard let worker = master.workers.first(where: { $0.id == driver.worker && $0.state != "DEAD" }) else {
            throw HopsError(.notFound, "no live worker has the log of `\(driver.id)`, whose state is \(driver.state)")
        }
        try read([("driverId", driver.id)], from: connect(to: worker), as: "driver", receive)
    }

    /// Spark does not record which driver belongs to an application, but the driver logs the application's ID.
    private var announcement: String { "with app ID \(id)" }

    private func readDriverOnWorker(_ receive: Receiver) throws -> Bool {
        guard let started = master.applications.first(where: { $0.id == id })?.started else { return false }
        for driver in master.drivers.filter({ $0.started ?? started <= started }).prefix(10) {
            guard let worker = master.workers.first(where: { $0.id == driver.worker && $0.state != "DEAD" }) else {
                continue
            }
            let log = try WorkerLog(http: connect(to: worker), query: [("driverId", driver.id), ("logType", "stderr")])
            // A worker that fails is reported with the executors.
            guard let isMatch = try? log.beginningContains(announcement) else { return false }
            if isMatch {
                try read(driver, receive)
                return true
            }
        }
        return false
    }

    /// Looks in the jobs of `hops spark submit`, and in the service that runs the joins.
    private func readDriverInHivemind(_ receive: Receiver) throws -> Bool {
        // The logs of a master outside Hivemind do not depend on Hivemind's health.
        guard let cluster = platform.cluster, (try? platform.services()) != nil else { return false }
        let namespace = try platform.namespace()
        let jobs = try platform.call(JobAPI.list, query: [("name", SubmitJob.name)]).items
            .filter { $0.namespace == namespace && $0.startedAt != nil }.sorted { $0.createdAt > $1.createdAt }
        let drivers = try platform.services().filter { $0.spec.labels[ServiceKind.label] == "spark-driver" }
        let targets = drivers.map { "\($0.app)/\($0.name)" } + jobs.prefix(100).map(\.id)
        guard !targets.isEmpty else { return false }
        var first: AppLogLine?
        let search = [("target", targets.joined(separator: ",")), ("grep", announcement + "$"), ("tail", "1")]
        try cluster.eachLogLine(search, timeout: platform.timeout) { first = first ?? $0 }
        guard let first else { return false }

        // The service runs one join after the other, so only the lines up to the end of this one count.
        let isJob = jobs.contains { $0.id == first.app }
        var (last, isOurs) = ([AppLogLine](), isJob)
        let query: Client.Query = [("task", first.task.raw), ("since", isJob ? nil : "\(first.at + -1)")]
        try cluster.eachLogLine(query, timeout: platform.timeout + .seconds(60)) { line in
            if !isJob, line.text.containsBytes("with app ID ") { isOurs = line.text.hasByteSuffix(announcement) }
            if !isJob, line.text == "hops: the join has ended" { isOurs = false }
            guard isOurs else { return }
            guard let tail else { return try receive("driver", line.stream.rawValue, line.text) }
            last.append(line)
            if last.count / 2 > tail { last.removeFirst(last.count - tail) }
        }
        for line in last.suffix(tail ?? 0) { try receive("driver", line.stream.rawValue, line.text) }
        return true
    }
}
