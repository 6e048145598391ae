// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FoundationEssentials
internal import Model

/// Follows a job to its end: what it prints is shown, and its exit code becomes this command's.
struct JobWatch: Sendable {
    /// How `job logs` wants the lines. They are its result, and so for programs, too.
    struct Logs: Sendable {
        /// Of those that each copy has written before; nil for all.
        var tail: Int?
        var isTimed: Bool
    }

    let client: Client
    let output: Output
    var logs: Logs?

    /// The daemon may be away for so long, as when it starts again: the job goes on.
    private static let patience = Duration.seconds(60)

    /// Between two looks: a tenth of what it has taken so far, so that a short job does not seem a long one.
    /// - Parameter isTold: its end will be heard, so that nobody has to look for that.
    private static func pause(after time: Duration, isTold: Bool) -> Duration {
        min(max(time / 10, .milliseconds(isTold ? 100 : 10)), .milliseconds(320))
    }

    /// - Parameter made: the job as it was begun, if it was just now.
    /// - Returns: how it ended.
    /// - Throws: `CLIError` when Ctrl-C ends the watching; the job goes on.
    func follow(
        _ id: String, within limit: Duration?, from made: Answer<JobView>? = nil
    ) async throws -> Answer<JobView> {
        let (terminal, begun) = (output.terminal, output.terminal.elapsed())
        let ended = try await terminal.untilInterrupted { () -> Answer<JobView>? in
            var lines = TaskLogFollow(client: client, app: id, query: [], terminal: terminal)
            var printer = TaskLogPrinter(output: output, isTimed: logs?.isTimed ?? false)
            printer.hasNoticesAmongLines = logs != nil
            let isForPrograms: Bool = output.format.isForPrograms
            var tail: Int? = logs?.tail
            var last: JobView?
            var isTold = false, hasLines = false, lostAt: Duration?
            let bar = ProgressLine(terminal)
            defer { bar.clear() }
            var lastStep: String?
            var known = made, bell: JobBell?
            defer { bell?.end() }
            while true {
                do {
                    // A daemon that was away may not know yet what has happened since.
                    let job: Answer<JobView>
                    if let made = known {
                        job = made
                    } else if !isForPrograms, let view = bell?.ended {
                        // Only programs are shown the daemon's own bytes.
                        job = Answer(value: view, body: [], status: 200, operation: nil)
                    } else {
                        job = try await client.call(
                            JobAPI.get, id, query: [("consistency", lostAt == nil ? "local" : nil)])
                    }
                    known = nil
                    last = job.value
                    // From the first line on, whichever copy writes it.
                    if job.value.copies.total > 1 { printer.isPrefixed = true }
                    if job.value.startedAt != nil, !isForPrograms || logs != nil {
                        // Cut here: lines that the daemon left out would seem new at the next look.
                        var past: JobTail? = tail.map { JobTail(count: $0) }
                        try await lines.catchUp(pause: { printer.flush() }) { line, json in
                            if line.notice == nil {
                                bar.clear()
                                hasLines = true
                            }
                            // Those are for the line below.
                            guard isForPrograms || !line.text.hasPrefix("::progress ") else { return }
                            if past != nil, line.notice == nil {
                                past?.add(line, json: Array(json))
                            } else {
                                try printer.write(line, json)
                            }
                        }
                        let kept: [JobTail.Entry] = past?.entries ?? []
                        for entry in kept {
                            try entry.json.withUnsafeBytes { (json: UnsafeRawBufferPointer) throws -> Void in
                                try printer.write(entry.line, json)
                            }
                        }
                        printer.flush()
                    }
                    tail = nil
                    lostAt = nil
                    if job.value.state.isEnded { return job }
                    if bell == nil {
                        let new = JobBell()
                        new.listen(to: job.value, client)
                        bell = new
                    }
                    if InstallationJob.model(of: id) != nil, !terminal.isErrorTTY, !isForPrograms {
                        // An installation has no output of its own, and a log gets no progress bar.
                        let step: String = Self.step(of: job.value)
                        if step != lastStep { terminal.note("\(id): \(step.printable)") }
                        (lastStep, isTold) = (step, true)
                    } else if let reason = job.value.reason, InstallationJob.model(of: id) != nil {
                        bar.show("\(id): \(reason.message)")
                    } else if let progress = JobText.bar(job.value) {
                        bar.show("\(id): \(progress)")
                    }
                    if !isTold, !hasLines, terminal.elapsed() - begun > .seconds(2), let reason = job.value.reason {
                        isTold = true
                        terminal.note("waiting: \(reason.message.printable)")
                    }
                } catch let error as CLIError where error.exit == .notFound {
                    guard let seen = last, InstallationJob.model(of: id) != nil else { throw error }
                    return try Self.cancelled(seen)
                } catch let error as CLIError where error.mayPass {
                    bar.clear()
                    bell?.end()
                    bell = nil
                    if lostAt == nil {
                        terminal.note(
                            "note: the daemon is unreachable; will continue to follow job `\(id)` when it is back")
                    }
                    let since = lostAt ?? terminal.elapsed()
                    lostAt = since
                    guard terminal.elapsed() - since < Self.patience else { throw error }
                }
                if let limit, terminal.elapsed() - begun > limit { return nil }
                let pause = Self.pause(after: terminal.elapsed() - begun, isTold: bell?.isSilent == false)
                if let bell { try await bell.pause(pause, terminal) } else { try await terminal.sleep(pause) }
            }
        }
        guard let result = ended else {
            let verb = "\(Output.program) job"
            throw CLIError(
                .interrupted, "stopped watching; job `\(id)` continues",
                hint: "\(verb) wait \(id)\(output.context), or \(verb) cancel \(id)\(output.context)")
        }
        guard let job = result else {
            throw CLIError(
                .timeout, "job `\(id)` has not finished yet", hint: "\(Output.program) job wait \(id)\(output.context)")
        }
        return job
    }

    /// What an installation waits for, or its progress in steps of 10 %.
    private static func step(of installation: JobView) -> String {
        var job: JobView = installation
        job.progress = job.progress.map { $0 / 10 * 10 }
        return job.reason?.message ?? JobText.progress(job) ?? job.state.rawValue
    }

    /// An installation that is cancelled is gone with its model: no daemon tells of it any more.
    private static func cancelled(_ installation: JobView) throws -> Answer<JobView> {
        var job = installation
        job.state = .cancelled
        job.progress = nil
        job.progressText = nil
        job.copies.running = 0
        job.reason = Reason(.stopped, "its model was removed")
        let body: [UInt8] = Array(try JSON.encode(job))
        return Answer(value: job, body: body, status: 200, operation: nil)
    }

    /// Begins a job for each name, all before the first is followed.
    /// - Parameters:
    ///   - body: of each request.
    ///   - endpoint: creates the job for a name.
    func begin(_ names: [String], isWaiting: Bool, body: JobParameters?, at endpoint: Endpoint<JobParameters, JobView>)
        async throws
    {
        let begun = try await EachOf.tried(names) { name in
            try await client.beginJob(endpoint, [name], body: body, output.terminal)
        }
        try await EachOf.judge(names) { name in
            guard let made = try begun[name]?.get() else { return }
            if isWaiting { return try finish(try await follow(made.value.id, within: nil)) }
            try output.report(made, name: made.value.id, made.value.id)
            output.next("job wait \(made.value.id)")
        }
    }

    /// - Throws: an exit code for a job that did not complete; why is said before.
    func finish(_ job: Answer<JobView>) throws {
        if output.format.isForPrograms { try output.show(json: job.body, names: [job.value.id]) { _ in "" } }
        let took = JobText.took(job.value, now: output.terminal.now()).map { " after \($0)" } ?? ""
        guard job.value.state != .completed else {
            return output.note("job `\(job.value.id)` completed\(took)")
        }
        let reason = job.value.reason
        output.terminal.note(
            "error: job `\(job.value.id)` \(job.value.state == .cancelled ? "was cancelled" : "failed")\(took)"
                + (reason.map { ": \($0.message.printable)" } ?? ""))
        if let hint = reason?.hint { output.terminal.note("hint: \(hint.printable)") }
        // As a shell has it for a program that is not there.
        let shell = reason.flatMap { [.commandNotFound: 127, .commandNotExecutable: 126][$0.code] }
        let code = job.value.exitCode ?? shell ?? 1
        throw ExitCode(Int32((1...255).contains(code) ? code : 1))
    }
}

/// One line on a terminal that is written over again.
private final class ProgressLine: Sendable {
    private let terminal: Terminal

    init(_ terminal: Terminal) { self.terminal = terminal }

    func show(_ text: String) {
        guard terminal.isErrorTTY else { return }
        terminal.writeError(Array("\r\u{1b}[K\(text.printable.truncated(to: max(20, terminal.width - 1)))".utf8))
    }

    func clear() {
        if terminal.isErrorTTY { terminal.writeError(Array("\r\u{1b}[K".utf8)) }
    }
}
