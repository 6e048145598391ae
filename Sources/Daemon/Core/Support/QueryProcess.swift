// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Glibc
package import Model
internal import Programs
package import Store
internal import Synchronization

/// Runs each SQL query of a user in a child process.
///
/// SQLite cannot be interrupted inside a function such as `instr()`, and its memory limit applies to a whole process. A child can
/// be killed, and has a limit of its own.
package enum QueryProcess {
    private struct Request: Codable {
        var sql: String
        var withSecrets: Bool
        var path: String
    }

    private struct Answer: Codable {
        var view: QueryView?
        var problem: Problem?
    }

    private static let argument = "--run-query"
    /// JSON writes a control character as six bytes.
    private static let answerBytesMax = 8 * StateMachine.queryBytesMax
    /// False in a program that does not call `serveIfChild`, such as a test.
    private static let canStartChild = Atomic(false)

    /// Call first in `main`. In a child it answers the query on standard input and exits.
    package static func serveIfChild() {
        guard CommandLine.arguments.dropFirst().first == argument else {
            return canStartChild.store(true, ordering: .relaxed)
        }
        // Ends the child even if the daemon was killed.
        alarm(UInt32(StateMachine.querySeconds) + 2)
        var input = Data(), part = [UInt8](repeating: 0, count: 1 << 16)
        while case let count = read(0, &part, part.count), count > 0 { input.append(contentsOf: part[..<count]) }
        var answer = Answer()
        do {
            let request = try JSON.decodeExact(Request.self, from: input)
            answer.view = try StateMachine.query(request.sql, withSecrets: request.withSecrets, at: request.path)
        } catch {
            answer.problem = error as? Problem ?? Problem(.internal, "the query failed: \(error)")
        }
        let infinite = Problem(.badRequest, "the result contains an infinite number", hint: "cast it to text")
        guard let output = (try? JSON.encodeExact(answer)) ?? (try? JSON.encodeExact(Answer(problem: infinite))) else {
            _exit(1)
        }
        let written = output.withUnsafeBytes { bytes in
            bytes.baseAddress.map { fwrite($0, 1, bytes.count, fdopen(1, "w")) }
        }
        _exit(written == output.count && fflush(nil) == 0 ? 0 : 1)
    }

    /// - Throws: `Problem` for a query that is wrong or exceeds a limit.
    package static func query(_ sql: String, withSecrets: Bool, of state: StateMachine) async throws -> QueryView {
        guard canStartChild.load(ordering: .relaxed), let path = state.path else {
            return try await state.query(sql, withSecrets: withSecrets)
        }
        let request = Array(try JSON.encodeExact(Request(sql: sql, withSecrets: withSecrets, path: path)))
        return try await Thread.value { Result { try run(request) } }.get()
    }

    /// Blocks the thread.
    private static func run(_ request: [UInt8]) throws -> QueryView {
        let input = try ProgramPipe(), output = try ProgramPipe()
        // This path is the running program, also after an upgrade has replaced its file.
        let child = ProgramStart(
            "/proc/self/exe", [argument], environment: nil, files: [0: .open(input.reader), 1: .open(output.writer)])
        let pid = try child.begin()
        output.closeWriter()
        input.closeReader()
        input.send(request)
        let deadline = ContinuousClock.now + .seconds(StateMachine.querySeconds)
        let bytes = output.receive(bytesMax: answerBytesMax, drains: true, until: deadline)
        if bytes == nil { kill(pid, SIGKILL) }
        let status = ProgramStart.wait(for: pid)
        guard let bytes else { throw StateMachine.queryTimeout }
        guard status == 0, let answer = try? JSON.decodeExact(Answer.self, from: Data(bytes)) else {
            throw Problem(
                .internal, "the query process returned no result (exit code \(status))",
                hint: "select fewer or smaller columns")
        }
        if let view = answer.view { return view }
        throw answer.problem ?? Problem(.internal, "the query process returned no result")
    }
}
