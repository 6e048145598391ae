// SPDX-License-Identifier: Apache-2.0
public import Model

// What clients of model managers read. Names are written as they stand here, not in snake_case: those clients know them so.

extension JobView {
    /// Without containers: its command is the one that begins it, and it has no start that logs could be asked for.
    /// - Parameter index: at which the model was read.
    public init(installing model: WeightsView, index: UInt64) {
        let volumes = model.volumes
        let ready = volumes.count { $0.phase == .ready }
        let failed = volumes.count { $0.phase == .failed }
        let isBegun = volumes.contains { $0.phase != .waiting }
        let state: JobState =
            model.isReady ? .completed : !model.isUnderWay ? .failed : isBegun ? .running : .queued
        var service = ServiceSpec(name: model.name, image: "", restart: .no)
        service.command = ["mllm", "weights", "install", model.model]
        self.init(
            id: InstallationJob.id(of: model.name), name: model.name, namespace: model.namespace, state: state,
            exitCode: nil, reason: volumes.compactMap(\.reason).first, cron: nil, scheduledAt: nil,
            createdAt: model.createdAt, startedAt: nil, endedAt: nil,
            copies: Copies(
                total: volumes.count, running: volumes.count - ready - failed, completed: ready, failed: failed),
            version: index, spec: JobSpec(service: service))
        guard state == .running else { return }
        progress = Self.percent(of: model)
        let places = volumes.filter { $0.phase == .fetching || $0.phase == .copying }
        progressText = places.map { "\($0.phase.rawValue) on \($0.node)" }.joined(separator: ", ")
    }

    /// 100 is for what is whole.
    private static func percent(of model: WeightsView) -> Int {
        var received = 0.0
        for volume in model.volumes { received += Double(max(0, volume.receivedBytes ?? 0)) }
        let all = Double(model.sizeBytes) * Double(model.volumes.count)
        return all > 0 ? Int(min(99, received * 100 / all)) : 0
    }
}

/// A job as those clients have it.
public struct ManagerJob: Hashable, Codable, Sendable {
    public struct Payload: Hashable, Codable, Sendable {
        public var hfModelId: String
        public var revision: String
        public var target: String
    }

    public struct Result: Hashable, Codable, Sendable {
        public var name: String
        public var sizeBytes: Int64
    }

    /// `weight_install`, or `job`.
    public static let installation = "weight_install"

    /// Nil beside a `JobView`, which says them, too.
    public var id: String?
    public var progress: Int?
    public var type: String
    /// `pending`, `running`, `completed`, `failed` or `cancelled`.
    public var status: String
    public var stage: String
    public var message: String
    public var error: String?
    public var payload: Payload?
    public var result: Result?
    public var createdAt: Timestamp
    public var updatedAt: Timestamp

    /// - Parameter model: that it installs; nil for any other job.
    public init(_ job: JobView, installing model: WeightsView? = nil) {
        let hasFailed = job.state == .failed || job.state == .cancelled
        id = job.id
        progress = job.progress ?? 0
        type = model == nil ? "job" : Self.installation
        status = Self.status(of: job.state)
        stage = model != nil && job.state == .running ? "downloading" : job.state.rawValue
        message = job.progressText ?? job.reason?.message ?? job.state.rawValue
        error = hasFailed ? job.reason?.message ?? job.state.rawValue : nil
        createdAt = job.createdAt
        updatedAt = job.endedAt ?? job.startedAt ?? job.createdAt
        guard let model else { return }
        payload = Payload(hfModelId: model.model, revision: model.revision, target: model.name)
        if job.state == .completed { result = Result(name: model.name, sizeBytes: model.sizeBytes) }
    }

    public static func status(of state: JobState) -> String { state == .queued ? "pending" : state.rawValue }

    /// What a `JobView` does not say.
    public var rest: ManagerJob {
        var copy = self
        (copy.id, copy.progress) = (nil, nil)
        return copy
    }
}

/// What became of one.
public struct ManagerJobChange: Hashable, Codable, Sendable {
    /// `cancelled` or `queued`
    public var status: String
    public var job: ManagerJob

    public init(status: String, job: ManagerJob) {
        self.status = status
        self.job = job
    }
}

/// What became of a wish for a model, beside the model.
public struct ManagerInstallation: Hashable, Codable, Sendable {
    /// `queued`, or `success` where all files are there.
    public var status: String
    public var job: ManagerJob
    public var jobUrl: String
    public var target: String

    public init(_ job: ManagerJob, isUnderWay: Bool, target: String) {
        status = isUnderWay ? "queued" : "success"
        self.job = job
        jobUrl = "/jobs/\(job.id ?? "")"
        self.target = target
    }
}
