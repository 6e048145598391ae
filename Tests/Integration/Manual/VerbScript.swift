// SPDX-License-Identifier: Apache-2.0
import Glibc
import TestSupport

/// The steps of `Tests/Verbs/steps.txt`. The head of that file describes its format.
struct VerbScript: Sendable {
    struct Step: Sendable {
        enum Kind: Sendable, Equatable {
            case preparation
            case condition
            case exits(Int32)
            /// The command runs until it has printed this text. The test then interrupts it.
            case runsUntil(String)
        }

        var line: Int
        var command: String
        var kind: Kind

        /// The arguments of `hivemind`. Empty for a preparation or a condition, which does not count as a test of a verb.
        var words: [String] {
            guard kind != .preparation, kind != .condition else { return [] }
            let all = command.split(separator: " ").map(String.init)
            return Array(all.drop { $0.split(separator: "/").last != "hivemind" }.dropFirst())
        }
    }

    static let path = "Tests/Verbs/steps.txt"
    static let helmPath: String = "Tests/Verbs/helm.txt"
    let path: String
    let steps: [Step]

    init(_ path: String = Self.path) throws {
        self.path = path
        let lines = try Repository.text(path).split(separator: "\n", omittingEmptySubsequences: false)
        steps = try zip(1..., lines).filter { !$1.isEmpty && !$1.hasPrefix("#") }.map { number, line in
            if line.hasPrefix("$ ") || line.hasPrefix("? ") {
                let kind: Step.Kind = line.hasPrefix("$") ? .preparation : .condition
                return Step(line: number, command: String(line.dropFirst(2)), kind: kind)
            }
            let parts = line.split(separator: " => ").map(String.init)
            let result = parts.dropFirst().first ?? "0"
            if result.hasPrefix("until ") {
                return Step(line: number, command: parts[0], kind: .runsUntil(String(result.dropFirst(6))))
            }
            guard let code = Int32(result) else {
                throw TestFailure("\(path):\(number): expected an exit code or `until TEXT` after `=>`")
            }
            return Step(line: number, command: parts[0], kind: .exits(code))
        }
    }

    /// Runs the steps in order.
    /// - Returns: one message for each step that failed. Later steps depend on earlier ones, so it stops after five.
    func run(
        on daemon: TestDaemon, environment: [String: String], directory: String,
        into destination: WatchedProcess.Destination
    ) async throws -> [String] {
        var failures: [String] = []
        for step in steps where failures.count < 5 {
            // With `exec`, the status and the signals are those of the program and not of the shell.
            let script = step.words.isEmpty ? step.command : "exec env \(step.command)"
            let command = daemon.node.prefix + ["bash", "-eu", "-o", "pipefail", "-c", script]
            func runShell() async throws -> Bool {
                try await Shell.run(command, environment: environment, directory: directory).checked().succeeded
            }
            do {
                switch step.kind {
                case .preparation: _ = try await runShell()
                case .condition: try await eventually("the condition holds", every: .milliseconds(100), runShell)
                case .exits, .runsUntil:
                    let program = try WatchedProcess(
                        command, environment: environment, directory: directory, into: destination)
                    try await check(program, step.kind)
                }
            } catch let failure as TestFailure {
                failures.append("\(path):\(step.line) (\(destination)): \(step.command): \(failure)")
            }
        }
        return failures
    }

    private func check(_ program: WatchedProcess, _ kind: Step.Kind) async throws {
        do {
            var expected: [Int32] = []
            if case .exits(let code) = kind { expected = [code] }
            if case .runsUntil(let text) = kind {
                try await eventually("it prints `\(text)`", every: .milliseconds(5)) {
                    if let status = program.process.exitStatus { throw GiveUp(Self.describe(status) + " too early") }
                    return program.readOutput().contains(text)
                }
                program.process.signal(SIGINT)
                expected = [0, 128 + SIGINT]
            }
            let status = try await eventually("it exits", every: .milliseconds(5)) { () -> Int32? in
                program.readOutput()
                return program.process.exitStatus
            }
            guard expected.contains(status) else { throw TestFailure("\(Self.describe(status)), expected \(expected)") }
        } catch {
            try await program.process.kill9()
            throw TestFailure("\(error)\n\(program.readOutput().suffix(1500))")
        }
    }

    private static func describe(_ status: Int32) -> String {
        status > 128 ? "ended by signal \(status - 128)" : "exited with code \(status)"
    }
}
