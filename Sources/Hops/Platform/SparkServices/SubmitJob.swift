// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Archive
internal import BaseText
internal import Glibc
internal import HopsCluster
internal import HopsFiles
internal import HopsModel
internal import HopsTerminal
internal import Model

/// `spark-submit` as a Hivemind job. The driver runs in the job's container, so the job's log is the driver's.
public struct SubmitJob: Encodable {
    static let name = "spark-submit"
    private static let directory = "/tmp/hops-submit"
    /// Waits for the files. The last one holds the container's address, because executors cannot resolve its host name.
    private static let script = """
        n=0
        until [ -s \(directory)/address ]; do
            [ $((n += 1)) -le 900 ] || { echo 'hops: the files did not arrive' >&2; exit 1; }
            sleep 1
        done
        read -r SPARK_LOCAL_HOSTNAME < \(directory)/address
        export SPARK_LOCAL_HOSTNAME PATH="$PATH:${SPARK_HOME:-/opt/spark}/bin"
        exec spark-submit "$@"
        """

    /// The ID of the Hivemind job.
    public let job: String
    public private(set) var state = JobState.running.rawValue
    /// Spark's ID of the application, if the driver has logged it.
    public private(set) var application: String?
    public private(set) var exitCode: Int?
    public private(set) var reason: String?

    public var hasCompleted: Bool { state == JobState.completed.rawValue }

    /// Starts the job and copies the files into it. It gets the image and the settings of the master's app.
    /// - Parameters:
    ///   - address: where the master was found.
    ///   - image: another image with `sh` and `spark-submit`.
    /// - Returns: nil if there is no image, because Hivemind does not run the master.
    public init?(
        _ submission: Submission, master: String, at address: ServiceAddress?, image: String?, on platform: Platform
    ) throws {
        let model = try address.flatMap { try Self.model(forMaster: master, at: $0, on: platform) }
        guard let image = image ?? model?.image else { return nil }
        var spec = ServiceSpec(name: Self.name, image: image, workingDirectory: "/tmp", health: HealthCheck(.disabled))
        if let model {
            (spec.environment, spec.secrets, spec.configs) = (model.environment, model.secrets, model.configs)
            (spec.user, spec.networks) = (model.user, model.joinedNetworks)
            spec.mounts = model.mounts.filter { if case .nfs = $0.source { true } else { false } }
            // This would be the master's own address.
            spec.environment["SPARK_LOCAL_IP"] = nil
        }
        let files = submission.localFiles
        func member(_ path: String) -> String { "\(files.firstIndex(of: path) ?? 0)/\(Submission.name(of: path))" }
        spec.entrypoint = ["sh", "-c", Self.script, Self.name]
        spec.command = submission.words(master: master) { "\(Self.directory)/\(member($0))" }
        let archive = try NamelessFile()
        func add(_ name: String, size: Int64, _ content: () throws -> Void) throws {
            try archive.writer.write(TarMember.head("hops-submit/" + name, sizeBytes: size))
            try content()
            try archive.writer.write(TarMember.padding(size))
        }
        for path in files {
            let size = Files.size(path)
            try add(member(path), size: size) {
                var left = size
                try Files.read(path) {
                    left -= Int64($0.count)
                    try archive.writer.write($0)
                }
                guard left == 0 else { throw HopsError(.failed, "`\(path)` changed while it was being read") }
            }
        }

        let cluster = try platform.requireCluster()
        let pull: PullPolicy = image.hasBytePrefix(Image.registry + "/") ? .never : .missing
        let request = JobRequest(name: Self.name, spec: JobSpec(service: spec), pull: pull)
        job = try cluster.call(JobAPI.create, body: request, timeout: .seconds(300)).id
        do {
            let task = try runningTask(on: platform)
            let line = Array("\(task.address?.description ?? "")\n".utf8)
            try add("address", size: Int64(line.count)) { try archive.writer.write(line) }
            try archive.writer.write(TarMember.end)
            try archive.writer.flush()
            try withExtendedLifetime(archive) { try cluster.copy(archive: archive.path, into: "/tmp", of: task) }
        } catch {
            // If this fails too, the job ends when the files do not arrive.
            _ = try? cluster.send(JobAPI.cancel, job)
            throw error
        }
    }

    /// Passes on the driver's log until the job has ended.
    public mutating func wait(on platform: Platform, _ receive: (_ line: String, _ isError: Bool) throws -> Void) throws
    {
        let cluster = try platform.requireCluster()
        // Each request repeats the lines of the last millisecond, because more of them may have arrived.
        var (last, printed) = (Model.Timestamp?.none, 0)
        var answered = ContinuousClock.now
        while true {
            do {
                let view = try cluster.call(JobAPI.get, job)
                var skipped = 0
                let query: Client.Query = [("target", job), ("since", last.map { "\($0 + -1)" })]
                try cluster.eachLogLine(query, timeout: .seconds(300)) { line in
                    if last.map({ line.at > $0 }) ?? true { (last, printed, skipped) = (line.at, 0, 0) }
                    guard line.at == last else { return }
                    skipped += 1
                    guard skipped > printed else { return }
                    printed += 1
                    if line.text.containsBytes(" with app ID ") { application = line.text.splitBytes(at: " ").last }
                    try receive(line.text, line.stream == .stderr)
                }
                (state, exitCode, answered) = (view.state.rawValue, view.exitCode, .now)
                guard !view.state.isEnded else { return reason = view.state == .completed ? nil : view.reason?.message }
            } catch let error as HopsError where error.isTransient {
                // The daemon may be restarting.
                guard .now < answered + .seconds(60) else {
                    throw HopsError(
                        error.code, error.message, hint: "the job continues; run `hivemind job wait \(job)`")
                }
            }
            sleep(1)
        }
    }

    private func runningTask(on platform: Platform) throws -> TaskView {
        let cluster = try platform.requireCluster()
        var found: [TaskView] = []
        try cluster.poll("job `\(job)` to start", timeout: .seconds(900), hint: "run `hivemind job info \(job)`") {
            let view = try cluster.call(JobAPI.get, job)
            guard !view.state.isEnded else {
                throw HopsError(
                    .failed, "job `\(job)` ended before Spark started: \(view.reason?.message ?? view.state.rawValue)",
                    hint: "run `hivemind job logs \(job)`; its image needs sh, sleep and spark-submit")
            }
            found = try cluster.call(TaskAPI.list, query: [("app", job)]).items.filter {
                $0.namespace == view.namespace && $0.state == "running" && $0.address != nil
            }
            return !found.isEmpty
        }
        return found[0]
    }

    /// The master's service. In the app of `hops spark setup`, the service `driver` has the settings for drivers.
    private static func model(
        forMaster master: String, at address: ServiceAddress, on platform: Platform
    ) throws -> ServiceSpec? {
        guard platform.cluster != nil else { return nil }
        let services = try platform.services()
        let found = services.first { service in
            address.workload.map { $0 == (service.app, service.name) }
                ?? service.endpoints.contains { master.hasBytePrefix("spark://\($0):") }
        }
        let driver = services.first { $0.app == found?.app && $0.spec.labels[ServiceKind.label] == "spark-driver" }
        return (driver ?? found)?.spec
    }
}
