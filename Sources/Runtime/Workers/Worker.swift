// SPDX-License-Identifier: Apache-2.0
internal import Glibc
package import Model
internal import Programs
internal import Synchronization

/// Work on a team's files, whose memory and CPU time depend on those files.
package protocol WorkerJob: Codable, Sendable {
    /// Runs in the worker. It must not close `files`.
    func run(_ daemon: WorkerLink, files: [Int32]) throws
}

package struct WorkerError: ReasonError {
    package var reason: Reason
}

/// A child process of the daemon that runs one job (docs/decisions/0040-one-runner.md). It ends with its last reference.
///
/// All calls block, and its owner makes one at a time.
package final class Worker: Sendable {
    /// The namespace for which the running task or thread works on files.
    @TaskLocal package static var share: String?
    private static let argument: String = "--file-worker"
    private static let firstFile: Int32 = 3
    /// False in a program whose `main` serves no jobs, such as a test. Its jobs run on threads.
    private static let hasProcesses: Atomic<Bool> = Atomic(false)

    private let link: WorkerLink
    private let process: WorkerProcess?

    /// - Parameters:
    ///   - files: they must stay open until the worker has stopped.
    ///   - share: a namespace. Nil gives the worker its own share, for the work of an administrator.
    package init<Job: WorkerJob>(_ job: Job, files: [Int32] = [], share: String?) throws(WorkerError) {
        do {
            let (own, other) = try WorkerLink.pair()
            link = own
            process = try Self.start(Job.self, other, files: files, share: share)
            try own.send(job)
        } catch {
            throw WorkerError(
                reason: Reason(
                    .internal, "cannot start a process to work on the files: \(error)",
                    hint: "check the node with `hivemind doctor`"))
        }
    }

    /// Runs a job that sends one answer.
    package static func run<Answer: Decodable>(
        _ job: some WorkerJob, files: [Int32] = [], share: String?, isUrgent: Bool = false
    )
        throws(WorkerError) -> Answer
    {
        let worker = try Worker(job, files: files, share: share)
        defer { worker.stop() }
        do { return try worker.answer(isUrgent: isUrgent) } catch { throw WorkerError(reason: reason(of: error)) }
    }

    /// Waits for the job's next value. After any error, the worker has stopped.
    /// - Parameters:
    ///   - isUrgent: an app waits for this step, so it keeps the daemon's priority and is exempt from the memory limit.
    ///   - check: throws to cancel the job.
    ///   - output: gets the bytes that the job sends first.
    package func answer<Answer: Decodable>(
        to question: (any Encodable)? = nil, isUrgent: Bool = false, check: () throws -> Void = {},
        output: ([UInt8]) throws -> Void = { _ in }
    ) throws -> Answer {
        process?.setUrgent(isUrgent)
        do {
            // If the worker has ended, its last message has the cause.
            if let question { try? link.send(question) }
            return try link.receive(check: check, output: output)
        } catch {
            stop()
            throw error is WorkerLink.Closed ? WorkerError(reason: causeOfEnd) : error
        }
    }

    /// Afterwards, the job touches no file.
    private func stop() {
        process?.kill()
        link.closeAndWait()
    }

    private var causeOfEnd: Reason {
        guard process?.hasExceededMemory == true else {
            return Reason(
                .volumeFailed, "the process that worked on the files was killed or crashed",
                hint: "check the free memory and `dmesg` on the node with the files, then try again")
        }
        return Reason(
            .volumeFailed,
            "copying files needs more than the \(WorkerProcess.bytesMax >> 20) MiB that this node allows",
            hint: "run fewer copies and backups at the same time, or use a node with more memory")
    }

    private static func start<Job: WorkerJob>(_ type: Job.Type, _ link: WorkerLink, files: [Int32], share: String?)
        throws -> WorkerProcess?
    {
        guard hasProcesses.load(ordering: .relaxed) else {
            let status = PlainThread.start { serve(type, link, files: files) }
            guard status == 0 else { throw ProgramFault(number: status) }
            return nil
        }
        defer { withExtendedLifetime(link) {} }
        var passed: [Int32: ProgramStart.File] = [0: .open(link.socket), 2: .inherited]
        for (number, file) in zip(firstFile..., files) { passed[number] = .open(file) }
        // This path is the running program, also after an upgrade has replaced its file.
        let program = ProgramStart(
            "/proc/self/exe", [argument, String(reflecting: type), "\(files.count)"], environment: nil, files: passed,
            company: .session)
        return try WorkerProcess(program, share: share)
    }

    // MARK: - The child

    /// Call first in `main`. In a worker's process it does not return.
    package static func serveIfChild(_ jobs: [any WorkerJob.Type]) {
        let words = CommandLine.arguments
        guard words.count == 4, words[1] == argument else { return hasProcesses.store(true, ordering: .relaxed) }
        guard let type = jobs.first(where: { String(reflecting: $0) == words[2] }), let count = UInt8(words[3]) else {
            _exit(2)
        }
        signal(SIGPIPE, SIG_IGN)
        let link = WorkerLink(socket: 0, isInOwnProcess: true)
        let status = PlainThread.start {
            serve(type, link, files: Array(firstFile..<(firstFile + Int32(count))))
            _exit(0)
        }
        // The job must not outlive the daemon, because the next daemon works on the same files.
        while status == 0, !link.isClosed(waiting: -1) {}
        _exit(1)
    }

    private static func serve<Job: WorkerJob>(_ type: Job.Type, _ link: WorkerLink, files: [Int32]) {
        do { try (link.receive() as Job).run(link, files: files) } catch {
            // Sending fails only if the daemon no longer waits.
            try? link.send(failure: reason(of: error))
        }
    }

    private static func reason(of error: any Error) -> Reason {
        (error as? any ReasonError)?.reason ?? Reason(.internal, "\(error)")
    }
}
