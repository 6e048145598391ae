// SPDX-License-Identifier: Apache-2.0
internal import Dispatch
internal import HopsModel
internal import Synchronization

/// Keeps Python processes running between online reads, because starting one takes far longer than a read.
final class PythonPool: Sendable {
    static let shared = PythonPool()

    /// The pool hands each process to one thread at a time, which makes the transfer safe.
    private struct Idle: @unchecked Sendable { let process: PythonProcess }

    private let idle = Mutex<[Idle]>([])
    private let slots = DispatchSemaphore(value: 4)
    /// A process that has loaded this many functions is replaced, which frees their memory.
    private let functionsMax = 256

    func withProcess<Result>(_ work: (PythonProcess) throws -> Result) throws -> Result {
        guard slots.wait(timeout: .now() + .seconds(Int(min(try PythonProcess.timeoutSeconds(), 3600)))) == .success
        else {
            throw HopsError(.timedOut, "all Python processes for transformations are busy", hint: "try again later")
        }
        defer { slots.signal() }
        let waiting = idle.withLock { $0.popLast() }?.process
        let process = try waiting.flatMap { $0.isUsable ? $0 : nil } ?? PythonProcess()
        defer {
            let entry = Idle(process: process)
            if process.isUsable, process.loaded.count < functionsMax { idle.withLock { $0.append(entry) } }
        }
        return try work(process)
    }
}
