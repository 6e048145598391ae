// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HopsFiles
internal import Synchronization

/// Keeps DuckDB running between the queries of one operation, because its start takes longer than most queries.
final class EngineSession: Sendable {
    /// The session hands the process to one thread at a time, which makes the transfer safe.
    private struct Idle: @unchecked Sendable {
        let process: ChildProcess
        let settings: String
    }

    /// A larger process ends after its query, so that the next step of the operation can use the memory.
    private static let residentBytesMax = 96 << 20
    private static let endMarker = Array("end".utf8)
    private let idle = Mutex<Idle?>(nil)

    /// Runs statements and passes on each row.
    /// - Parameters:
    ///   - settings: the first statements of a new process. They cannot be changed later.
    ///   - isIsolated: uses a process that runs nothing else.
    /// - Returns: how the process ended, if it did.
    func run(
        _ sql: String, settings: String, isIsolated: Bool, program: String, timeout: Duration,
        each receive: ([UInt8]) throws -> Void
    ) throws -> ChildProcess.Outcome? {
        let reused = idle.withLock { $0.take() }.flatMap { $0.settings == settings && !isIsolated ? $0.process : nil }
        let process = try reused ?? Self.start(program)
        // A wrapper script may wait for the end of its input, and it hides the memory use of DuckDB.
        let isLast = isIsolated || (reused == nil && Self.isScript(program))
        let script = (reused == nil ? settings : "") + "\n\(sql)\n;\n" + (isLast ? "" : ".print end\n")
        var (splitter, isComplete) = (LineSplitter(), false)
        let outcome = try process.send(Array(script.utf8), isLast: isLast, timeout: timeout) { chunk in
            try splitter.feed(chunk) { line in
                if line == Self.endMarker { isComplete = true } else if !line.isEmpty { try receive(line) }
            }
            return isComplete
        }
        if process.residentBytes ?? .max <= Self.residentBytesMax {
            let entry = Idle(process: process, settings: settings)
            idle.withLock { $0 = entry }
        }
        return outcome
    }

    func close() { idle.withLock { $0 = nil } }

    private static func start(_ program: String) throws -> ChildProcess {
        var environment: [String: String] = [:]
        for name in ["PATH", "HOME", "LD_LIBRARY_PATH"] { environment[name] = environmentValue(name) }
        return try ChildProcess(
            program, ["-init", "/dev/null", "-batch", "-bail", "-jsonlines"], environment: environment)
    }

    private static func isScript(_ program: String) -> Bool {
        let descriptor = open(program, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return true }
        defer { Glibc.close(descriptor) }
        var start: [UInt8] = [0, 0]
        return read(descriptor, &start, 2) != 2 || start == Array("#!".utf8)
    }
}
