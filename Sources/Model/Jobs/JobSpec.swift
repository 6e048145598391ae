// SPDX-License-Identifier: Apache-2.0

/// Work that ends: what runs, and what becomes of it when it fails or takes too long.
public struct JobSpec: Hashable, Codable, Sendable {
    /// `replicas` are the copies that have to end well, each with its number in `HIVEMIND_REPLICA`. Its restart policy is `no`:
    /// what fails is tried again as `retries` says, on any node.
    public var service: ServiceSpec
    /// Copies at the same time; nil for all.
    public var parallel: Int?
    /// So often each copy is tried again when it fails, 0...100.
    public var retries: Int
    /// Before the first of them, doubled each time up to an hour.
    public var retryPauseMilliseconds: Int64
    /// From when a node had its first copy; nil for as long as it takes.
    public var deadlineMilliseconds: Int64?
    /// -100...100; higher ones start first.
    public var priority: Int
    /// Ids of jobs that must have completed before it starts.
    public var after: [String]?
    /// Where all devices that fit are taken, models of its namespace lend it theirs; nil for no.
    public var borrow: Bool?
    /// Of its containers: the last line says how far it is, as one of its output can.
    public var progressFile: String?

    public static let copiesMax = 1000
    public static let retriesMax = 100

    public init(
        service: ServiceSpec, parallel: Int? = nil, retries: Int = 0, retryPauseMilliseconds: Int64 = 10_000,
        deadlineMilliseconds: Int64? = nil, priority: Int = 0, after: [String]? = nil,
        borrow: Bool? = nil, progressFile: String? = nil
    ) {
        self.service = service
        self.parallel = parallel
        self.retries = retries
        self.retryPauseMilliseconds = retryPauseMilliseconds
        self.deadlineMilliseconds = deadlineMilliseconds
        self.priority = priority
        self.after = after
        self.borrow = borrow
        self.progressFile = progressFile
    }

    // Every field but the service may be left out of JSON.
    public init(from decoder: any Decoder) throws {
        let c = try decoder.container(keyedBy: CodingKeys.self)
        self.init(
            service: try c.decode(ServiceSpec.self, forKey: .service),
            parallel: try c.decodeIfPresent(Int.self, forKey: .parallel),
            retries: try c.decodeIfPresent(Int.self, forKey: .retries) ?? 0,
            retryPauseMilliseconds: try c.decodeIfPresent(Int64.self, forKey: .retryPauseMilliseconds) ?? 10_000,
            deadlineMilliseconds: try c.decodeIfPresent(Int64.self, forKey: .deadlineMilliseconds),
            priority: try c.decodeIfPresent(Int.self, forKey: .priority) ?? 0,
            after: try c.decodeIfPresent([String].self, forKey: .after),
            borrow: try c.decodeIfPresent(Bool.self, forKey: .borrow),
            progressFile: try c.decodeIfPresent(String.self, forKey: .progressFile))
    }

    /// Before the next try.
    /// - Parameter failures: so far, 1 or more.
    public func pauseMilliseconds(afterFailures failures: Int) -> Int64 {
        min(3_600_000, retryPauseMilliseconds << Int64(min(max(0, failures - 1), 20)))
    }
}

public enum JobState: String, Hashable, Codable, Sendable, CaseIterable {
    /// It waits for its turn, or for other jobs.
    case queued
    case running
    /// Every copy has ended with 0.
    case completed
    case failed
    case cancelled

    public var isEnded: Bool { self != .queued && self != .running }
}

/// What happens when a schedule comes due while its last job is not over.
public enum JobOverlap: String, Hashable, Codable, Sendable, CaseIterable {
    /// That time is left out.
    case skip
    /// The new one starts when the last one has ended.
    case wait
    /// The last one is cancelled.
    case replace
}

extension Validation {
    /// Its id has to be a name, too: this and the number of the entry that made it.
    public static let jobNameMax = 28
    private static let progressFileBytesMax = 1024

    /// Of a job or a schedule.
    public static func jobName(_ text: String, kind: String) throws(Problem) {
        guard let fault = labelFault(text, max: jobNameMax) else { return }
        throw Problem(
            .invalidName, "\(kind) name \(shown(text)) \(fault)",
            hint: "use 1 to \(jobNameMax) of a-z, 0-9 and -, starting and ending with a letter or digit, like `backup`")
    }

    /// The spec with its spellings made one.
    /// - Throws: `invalidSpec` with every fault.
    public static func job(_ spec: JobSpec, named name: String) throws(Problem) -> JobSpec {
        var spec = spec
        var faults = SpecFaults()
        spec.service.name = name
        spec.service.restart = .no
        spec.service.dependsOn = nil
        spec.service.automation = nil
        spec.service.routes = nil
        spec.service.standalone = nil
        (spec.service.update, spec.service.rollback, spec.service.beforeRelease) = (nil, nil, nil)
        if spec.service.isGlobal {
            faults.add("mode", "a job runs a fixed number of copies and cannot be global", hint: "omit the mode")
        }
        if spec.service.attach != nil {
            faults.add(
                "attach", "cannot attach to a job: its output is logged",
                hint: "use `hivemind run` for an interactive program")
        }
        if spec.service.options?.ipcOf ?? spec.service.options?.processesOf != nil {
            faults.add("options", "a job has only one service, so it cannot share the IPC or PID namespace of another")
        }
        if let other = spec.service.options?.networkOf {
            faults.add(
                "options.network_of", "a job has only one service, so it cannot share the network of \(shown(other))",
                hint: "omit it: a job can reach other services by name")
        }
        if spec.service.replicas < 1 {
            faults.add("replicas", "\(spec.service.replicas) is not between 1 and \(replicasMax)")
        }
        spec.service = normalised(spec.service, "", &faults)
        if let parallel = spec.parallel, !(1...replicasMax).contains(parallel) {
            faults.add("parallel", "\(parallel) is not between 1 and \(replicasMax)")
        }
        if !(0...JobSpec.retriesMax).contains(spec.retries) {
            faults.add("retries", "\(spec.retries) is not between 0 and \(JobSpec.retriesMax)")
        }
        if !(0...3_600_000).contains(spec.retryPauseMilliseconds) {
            faults.add("retry_pause_milliseconds", "\(spec.retryPauseMilliseconds) is not between 0 and 3600000")
        }
        if let deadline = spec.deadlineMilliseconds, !(1000...31_536_000_000).contains(deadline) {
            faults.add(
                "deadline_milliseconds",
                "\(DurationText.text(milliseconds: deadline)) is not between 1 second and 1 year")
        }
        if !(-100...100).contains(spec.priority) {
            faults.add("priority", "\(spec.priority) is not between -100 and 100")
        }
        if spec.after?.isEmpty == true { spec.after = nil }
        if let after = spec.after, after.count > 100 {
            faults.add("after", "has \(after.count) entries, more than 100")
        }
        spec.after = spec.after.map { Set($0).sorted() }
        if spec.borrow == false { spec.borrow = nil }
        if spec.borrow != nil, spec.service.resources.reservedDevices == nil {
            faults.add(
                "borrow", "the job reserves no devices, so it cannot borrow any",
                hint: "reserve devices, for example with --gpus 1")
        }
        if let file = spec.progressFile {
            if !file.hasPrefix("/") || file.utf8.count > progressFileBytesMax || file.contains("\0") {
                faults.add(
                    "progress_file", "\(shown(file)) is not an absolute path in the container",
                    hint: "start the path with /, as in /tmp/progress")
            }
        }
        try faults.throwIfAny(of: "job \(shown(name))")
        return spec
    }
}
