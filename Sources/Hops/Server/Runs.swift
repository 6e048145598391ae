// SPDX-License-Identifier: Apache-2.0
internal import Dispatch
internal import HopsCluster
internal import HopsFiles
internal import HopsModel
internal import Programs
internal import Synchronization

/// Operations that outlast their request. Their replies are kept in memory for an hour.
final class Runs: Sendable {
    private static let repliesMax = 256

    private final class Run: Sendable {
        let id = Files.randomName()
        let ended = DispatchGroup()
        let state = Mutex<(job: JobRun?, response: WebResponse?, end: ContinuousClock.Instant?)>((nil, nil, nil))
    }

    private let runs = Mutex<[String: Run]>([:])

    /// Starts `work` on its own thread.
    /// - Returns: its response if it ends within `seconds`, or else 202 with the URL of the run.
    func start(waiting seconds: Int, _ work: @escaping @Sendable (@escaping (JobRun) -> Void) -> WebResponse) throws
        -> WebResponse
    {
        let run = Run()
        run.ended.enter()
        let status = PlainThread.start {
            let response = work { job in run.state.withLock { $0.job = job } }
            run.state.withLock { ($0.response, $0.end) = (response, .now) }
            run.ended.leave()
        }
        guard status == 0 else {
            run.ended.leave()
            throw Files.error("start a thread", number: status)
        }
        let response = try response(of: run, waiting: seconds)
        if response.status == 202 { remember(run) }
        return response
    }

    func response(for request: RunRequest) throws -> WebResponse {
        guard let run = runs.withLock({ $0[request.id] }) else {
            throw HopsError(
                .notFound, "the server no longer has the reply of this operation; it may have restarted",
                hint: "run `hops job list` and `hops job status NAME` to see how the job ended")
        }
        return try response(of: run, waiting: request.wait ?? 0)
    }

    private func response(of run: Run, waiting seconds: Int) throws -> WebResponse {
        _ = run.ended.wait(timeout: .now() + .seconds(min(max(seconds, 0), 60)))
        let state = run.state.withLock { $0 }
        if let response = state.response { return response }
        var response = WebResponse(status: 202, json: try Value(encoding: PendingRun(id: run.id, job: state.job)))
        response.headers.append(("Location", "/v1/runs/\(run.id)"))
        return response
    }

    private func remember(_ run: Run) {
        runs.withLock { runs in
            let ended = runs.values.compactMap { run in run.state.withLock { $0.end }.map { (id: run.id, time: $0) } }
            for (index, old) in ended.sorted(by: { $0.time > $1.time }).enumerated()
            where index >= Self.repliesMax || old.time + .seconds(3600) < .now {
                runs[old.id] = nil
            }
            runs[run.id] = run
        }
    }
}
