// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Admission
internal import AppManagement
internal import Backend
internal import ClusterAdmin
internal import DaemonSupport
internal import HTTPAPI
internal import Logging
internal import Model
internal import Programs
internal import Replication
internal import Store

/// Runs one scanner job: starts it, sends it the image, collects its output, and ends it in every case.
struct ScannerRun: Sendable {
    struct Output: Sendable {
        var report: [UInt8]
        /// The database's `metadata.json`; empty for an SBOM.
        var metadata: [UInt8] = []
    }

    private struct Ended: Sendable {
        var code: Int = -1
        var output: [UInt8] = []
        var log: [UInt8] = []
    }

    private static let outputBytesMax: Int = 64 << 20
    private static let logBytesMax: Int = 16 << 10

    let backend: NodeBackend
    let job: TrivyJob
    let image: String
    let archive: ImageArchiveStream
    /// Nil for a scan.
    let format: SBOMRequest.Format?

    func run() async throws -> Output {
        // The job belongs to the cluster, so the rights of the caller do not limit it. A task of its own is not
        // cancelled with the request, and can therefore clean up.
        try await Authority.duty("image scans").perform {
            let spec: JobSpec = job.spec(image: image)
            let key: ObjectKey = try await Task {
                try await ScanSubjects(backend).runScanner(spec, named: TrivyJob.name)
            }.value
            do { return try await withTimeout(key) } catch {
                await Task { await cancel(key) }.value
                throw error
            }
        }
    }

    private func withTimeout(_ key: ObjectKey) async throws -> Output {
        let limit: Int64 = job.settings.timeoutMilliseconds
        return try await withThrowingTaskGroup(of: Output.self) { group in
            group.addTask { try await work(key) }
            group.addTask {
                try await Timeout.sleep(for: .milliseconds(limit))
                let reason: String = try await Jobs(backend).job(key).reason.map { " (\($0.message))" } ?? ""
                throw Problem(
                    .timeout, "the scanner did not finish within \(DurationText.text(milliseconds: limit))\(reason)",
                    hint: "to allow more time, run: hivemind image scanner set --timeout DURATION")
            }
            defer { group.cancelAll() }
            guard let output = try await group.next() else { throw CancellationError() }
            return output
        }
    }

    private func work(_ key: ObjectKey) async throws -> Output {
        let task: TaskID = try await runningTask(of: key)
        try check(try await execute(TrivyJob.receive, in: task, sendsImage: true), key)
        let ended: Ended = try await execute(
            job.command(image: image, sbom: format), in: task, environment: job.privateEnvironment)
        var output: Output = Output(report: ended.output)
        if ended.code == 0, format == nil {
            output.metadata = try await execute(TrivyJob.readMetadata, in: task).output
        }
        // The container may end before this command reports its own end.
        if (try? await execute(TrivyJob.finish(code: ended.code), in: task)) == nil { await cancel(key) }
        // Not thrown, so that the job ends with the scanner's exit code and log instead of being cancelled.
        if ended.code != 0 { try await waitForEnd(of: key) }
        try check(ended, key)
        return output
    }

    private func check(_ ended: Ended, _ key: ObjectKey) throws {
        guard ended.code != 0 else { return }
        if ended.code == TrivyJob.noDatabase, job.settings.isOffline { throw Self.missingDatabase(job.settings) }
        let cause: String = TrivyOutput.cause(inLog: ended.log)
        let end: String =
            ended.code > 128 ? "was killed by signal \(ended.code - 128)" : "exited with code \(ended.code)"
        throw Problem(
            .runtimeUnavailable, "the scanner \(end)" + (cause.isEmpty ? "" : ": \(cause)"),
            advice: ended.code == 137
                ? "it may need more memory: hivemind image scanner set --memory SIZE"
                : "see its log: \(FixAction(.jobLogs, key))")
    }

    static func missingDatabase(_ settings: ScannerSettings) -> Problem {
        Problem(
            .runtimeUnavailable, "the vulnerability database is missing in `\(settings.database ?? "")`",
            hint: "put trivy.db and metadata.json there, readable by all users; see `hivemind image scanner set --help`"
        )
    }

    private func runningTask(of key: ObjectKey) async throws -> TaskID {
        while true {
            let (row, tasks): (JobRow?, [TaskRow]) = try await backend.state.read {
                (try $0.job(key), try $0.tasks(app: key))
            }
            guard let row, !row.state.isEnded else {
                throw Problem(
                    .runtimeUnavailable, "the scanner did not start: \(row?.reason?.message ?? "its job has ended")",
                    hint: row?.reason?.code == .nodeLost
                        ? "run the command again; `hivemind node ls` shows which nodes are up"
                        : "the scanner image needs `trivy`, `sh` and the basic shell tools")
            }
            if let task = tasks.first(where: { $0.status.state == .running && $0.status.pid != nil }) { return task.id }
            try await Task.sleep(for: .milliseconds(100))
        }
    }

    private func waitForEnd(of key: ObjectKey) async throws {
        for _ in 0..<50 {
            guard try await backend.state.read({ try $0.job(key)?.state.isEnded }) == false else { return }
            try await Task.sleep(for: .milliseconds(100))
        }
    }

    private func cancel(_ key: ObjectKey) async {
        do {
            if try await !Jobs(backend).job(key).state.isEnded { _ = try await Jobs(backend).cancelJob(key) }
        } catch {
            // The job's deadline ends it.
            backend.log.debug("cannot cancel a scanner", metadata: ["job": "\(key)", "error": "\(failureText(error))"])
        }
    }

    private func execute(
        _ command: [String], in task: TaskID, sendsImage: Bool = false, environment: [String: String] = [:]
    ) async throws -> Ended {
        let program: ProgramSpec = ProgramSpec(command: command, hasInput: sendsImage, environment: environment)
        let session: any ContainerSession = try await Tasks(backend).openSession(.run(program), in: task)
        do {
            let ended: Ended = try await withTaskCancellationHandler {
                if sendsImage {
                    try await archive.forEachPiece { try await session.write(all: $0) }
                    try await session.endInput()
                }
                return try await collect(session)
            } onCancel: {
                // Closing the session ends a read that waits.
                Task { await session.close() }
            }
            await session.close()
            return ended
        } catch {
            await session.close()
            throw error
        }
    }

    private func collect(_ session: any ContainerSession) async throws -> Ended {
        var ended: Ended = Ended()
        while let piece = try await session.read() {
            try Task.checkCancellation()
            switch piece {
            case .output(let bytes): ended.output += bytes
            case .errorOutput(let bytes): ended.log = Array((ended.log + bytes).suffix(Self.logBytesMax))
            case .ended(let code): ended.code = code
            }
            guard ended.output.count <= Self.outputBytesMax else {
                throw Problem(.runtimeUnavailable, "the scanner printed more than \(Self.outputBytesMax >> 20) MiB")
            }
        }
        guard ended.code >= 0 else { throw Problem(.runtimeUnavailable, "the connection to the scanner was lost") }
        return ended
    }
}
