// SPDX-License-Identifier: Apache-2.0
internal import APIClient
public import APIModel
internal import BaseText
internal import Glibc
internal import HopsModel
public import Model

extension Cluster {
    /// Creates or updates an app. An unchanged app gets no new release.
    /// - Parameters:
    ///   - files: secrets and configs that are written with the release.
    ///   - timeout: how long to wait for the rollout; nil does not wait.
    @discardableResult
    public func deploy(
        _ name: String, services: [ServiceSpec], files: [AppFile] = [], timeout: Duration? = .seconds(600)
    ) throws -> AppView {
        var request = PutAppRequest(services: services)
        request.files = files.nonEmpty
        request.pull = Dictionary(
            services.map { ($0.name, $0.image.hasBytePrefix(Image.registry + "/") ? .never : .missing) }
        ) { first, _ in first }
        let app = try call(AppAPI.put, name, body: request, timeout: .seconds(600))
        return try timeout.map { try wait(for: app, timeout: $0) } ?? app
    }

    /// Waits until the rollout of an app has ended, or rests at a canary.
    /// - Parameter app: the reply to the change.
    /// - Throws: the reason and the last log lines, if the rollout fails.
    @discardableResult
    public func wait(for app: AppView, timeout: Duration = .seconds(600)) throws -> AppView {
        guard var rollout = app.rollout, rollout.state == .running else { return app }
        try poll("the rollout of app `\(app.name)`", timeout: timeout, hint: "run `hivemind why \(app.name)`") {
            rollout = try call(OperationAPI.get, rollout.id).rollout
            return rollout.state != .running || rollout.rest != nil
        }
        guard rollout.state == .failed || rollout.state == .rolledBack else { return try call(AppAPI.get, app.name) }
        // The reason is still useful if the log cannot be read.
        let lines = (try? logs(app: app.name, task: rollout.failedTask.map { "\($0)" }, tail: 20)) ?? []
        let outcome = rollout.state == .failed ? "failed to start" : "was rolled back"
        let reason = rollout.reason?.message ?? "no reason is known"
        let log = lines.isEmpty ? "" : "; its log ends with: " + lines.suffix(3).map(\.text).joined(separator: " | ")
        let cause = lines.compactMap { Self.errorMessage(in: $0.text) }.last.map { "\($0) (\(reason))" } ?? reason + log
        throw HopsError(
            .failed, "app `\(app.name)` \(outcome): \(cause)",
            hint: rollout.reason?.hint ?? "run `hivemind why \(app.name)`")
    }

    /// The rest of a line of the form `error: ...` or `TIME error: ...`.
    private static func errorMessage(in line: String) -> String? {
        let starts = [line] + line.splitBytes(at: " ", maxSplits: 1).dropFirst()
        return starts.first { $0.hasBytePrefix("error: ") }.map { String($0.dropFirst("error: ".count)) }
    }

    /// Grants or revokes the store's use of the API, which it needs to reach Spark. A change restarts the store.
    public func setIdentityOfStore(isGranted: Bool) throws {
        guard var spec = try find(AppAPI.get, ClusterStore.app)?.services.first?.spec,
            spec.labels["hops.service"] == "store", (spec.identity == .operator) != isGranted
        else { return }
        spec.identity = isGranted ? .operator : nil
        try deploy(ClusterStore.app, services: [spec])
    }

    /// Deletes an app and waits until it is gone. Its volumes stay.
    public func delete(app name: String, timeout: Duration = .seconds(300)) throws {
        try send(AppAPI.delete, name)
        try poll("the deletion of app `\(name)`", timeout: timeout) { try find(AppAPI.get, name) == nil }
    }

    /// The last log lines of an app or a job.
    public func logs(app: String, task: String? = nil, tail: Int) throws -> [AppLogLine] {
        try run { client in
            var lines: [AppLogLine] = []
            let query: Client.Query = [("tail", "\(tail)"), ("task", task)]
            try await client.logs(app: app, query, timeout: .seconds(60)) { line, _ in lines.append(line) }
            return lines
        }
    }

    /// The tasks of an app that take traffic.
    public func readyTasks(app: String, service: String? = nil) throws -> [TaskView] {
        // A list covers all namespaces unless one is named.
        let namespace = try client.namespace ?? call(AppAPI.get, app).namespace
        return try call(TaskAPI.list, query: [("app", app)]).items.filter {
            $0.ready && $0.state == "running" && $0.namespace == namespace && $0.service == (service ?? $0.service)
        }
    }

    /// Checks a condition until it holds.
    /// - Parameter subject: completes "timed out waiting for ...".
    public func poll(_ subject: String, timeout: Duration, hint: String? = nil, until isMet: () throws -> Bool) throws {
        let deadline = ContinuousClock.now + timeout
        var pause: UInt32 = 20_000
        while try !isMet() {
            guard .now < deadline else { throw HopsError(.timedOut, "timed out waiting for \(subject)", hint: hint) }
            usleep(pause)
            pause = min(pause * 2, 400_000)
        }
    }
}
