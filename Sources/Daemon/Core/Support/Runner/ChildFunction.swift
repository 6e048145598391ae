// SPDX-License-Identifier: Apache-2.0
package import FoundationEssentials
internal import Glibc
internal import Model
internal import Synchronization

/// A function of the daemon's own program that the runner calls in a child process.
///
/// It returns bytes, so that the daemon can pass a large answer on without decoding it.
package struct ChildFunction<Request: Codable & Sendable>: Sendable {
    let name: String
    /// Starts the error for an exceeded limit: `the query`.
    let subject: String
    let hint: String
    let limits: RunLimits
    let body: @Sendable (Request) throws -> Data

    package init(
        name: String, subject: String, hint: String, limits: RunLimits,
        body: @escaping @Sendable (Request) throws -> Data
    ) {
        (self.name, self.subject, self.hint, self.limits, self.body) = (name, subject, hint, limits, body)
    }

    /// - Parameters:
    ///   - files: those that the body opens as root. It must then call `FunctionHost.leaveRoot`.
    ///   - directory: the only place where it can write. The child owns it afterwards.
    /// - Throws: the `Problem` of the body, or one that names the exceeded limit.
    package func call(
        _ request: Request, opening files: [String] = [], in directory: String = "", on runner: Runner,
        for share: String
    )
        async throws -> [UInt8]
    {
        guard FunctionHost.isAvailable else {
            return try await runner.slots.withSlot(for: share, within: runner.patience) {
                Array(try await Thread.value { Result { try body(request) } }.get())
            }
        }
        let outcome: RunOutcome
        do {
            outcome = try await runner.run(for: share) {
                var job = RunnerJob(function: name, opening: files, in: directory, limits: limits)
                job.input = Array(try JSON.encodeExact(request))
                return job
            }
        } catch let error as RunLimitError {
            if error.limit == .freeSpace {
                throw Problem(
                    .noSpace, error.message(about: subject), advice: "free disk space with `\(FixAction(.systemPrune))`"
                )
            }
            throw Problem(error.limit == .time ? .timeout : .badRequest, error.message(about: subject), hint: hint)
        }
        if outcome.status == 0 { return outcome.output }
        if outcome.status == FunctionHost.problemStatus {
            throw try JSON.decodeExact(Problem.self, from: Data(outcome.output))
        }
        // The usual causes are an overflow of the stack, and one allocation that is far above the limit.
        throw Problem(
            .badRequest, "\(subject) is too large or too complex: its process ended with exit code \(outcome.status)",
            hint: hint)
    }

    /// Answers the request on standard input and exits, if this process was started for this function.
    package func serveIfCalled() {
        guard FunctionHost.calledName == name else { return }
        var input = Data(), part = [UInt8](repeating: 0, count: 1 << 16)
        while case let count = read(0, &part, part.count), count > 0 { input.append(contentsOf: part[..<count]) }
        do { FunctionHost.exit(0, printing: try body(try JSON.decodeExact(Request.self, from: input))) } catch {
            let problem: Problem = error as? Problem ?? Problem(.internal, "\(subject) failed: \(error)")
            FunctionHost.exit(FunctionHost.problemStatus, printing: (try? JSON.encodeExact(problem)) ?? Data())
        }
    }
}

/// The side of the program that serves child functions.
enum FunctionHost {
    static let problemStatus: Int32 = 3
    private static let serves = Atomic<Bool>(false)

    /// False in a program whose `main` serves no functions, such as a test. It then calls them in its own process.
    static var isAvailable: Bool { serves.load(ordering: .relaxed) }

    static var calledName: String? {
        CommandLine.arguments.dropFirst().first == "--launch" ? CommandLine.arguments.last : nil
    }

    static func becomeAvailable() { serves.store(true, ordering: .relaxed) }

    /// Takes the user that the launcher has chosen, which has the ID of the group.
    static func leaveRoot() {
        if calledName != nil, geteuid() == 0, setuid(getgid()) != 0 { _exit(125) }
    }

    static func exit(_ status: Int32, printing output: Data) -> Never {
        var rest: Data = output
        while !rest.isEmpty {
            let count: Int = rest.withUnsafeBytes { write(1, $0.baseAddress, $0.count) }
            guard count > 0 else { _exit(1) }
            rest = rest.dropFirst(count)
        }
        _exit(status)
    }
}
