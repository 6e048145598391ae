// SPDX-License-Identifier: Apache-2.0
internal import Dispatch
internal import HopsModel
internal import Synchronization

/// Keeps Python processes running between online reads, because starting one takes far longer than a read.
final class PythonPool: Sendable {
    static let shared = PythonPool()

    /// The pool hands each process to one thread at a time, which makes the transfer safe.
    private struct Idle: @unchecked Sendable { let process: PythonProcess }

    /// The most recently used process is last.
    private let idle = Mutex<[Idle]>([])
    private let idleMax = 8
    /// Each project may use four of these, so that its slow functions do not block the others.
    private let slots = DispatchSemaphore(value: 16)
    private let projectSlots = Mutex<[String: DispatchSemaphore]>([:])
    /// A process that has loaded this many functions is replaced, which frees their memory.
    private let functionsMax = 256

    /// A sandboxed process serves only one project, because a function can read all that its process has seen.
    func withProcess<Result>(_ sandbox: PythonSandbox?, _ work: (PythonProcess) throws -> Result) throws -> Result {
        let project: String = sandbox?.project ?? ""
        let own: DispatchSemaphore = projectSlots.withLock { all in
            let found: DispatchSemaphore = all[project] ?? DispatchSemaphore(value: 4)
            all[project] = found
            return found
        }
        let deadline: DispatchTime = .now() + .seconds(Int(min(try PythonProcess.timeoutSeconds(), 3600)))
        let busy = HopsError(.timedOut, "all Python processes for transformations are busy", hint: "try again later")
        guard own.wait(timeout: deadline) == .success else { throw busy }
        defer { own.signal() }
        guard slots.wait(timeout: deadline) == .success else { throw busy }
        defer { slots.signal() }
        let waiting: Idle? = idle.withLock { all in
            guard let index = all.lastIndex(where: { $0.process.sandbox == sandbox }) else { return nil }
            return all.remove(at: index)
        }
        let process = try waiting.flatMap { $0.process.isUsable ? $0.process : nil } ?? PythonProcess(sandbox)
        process.setPaused(false)
        defer { if process.isUsable, process.loaded.count < functionsMax { keep(Idle(process: process)) } }
        return try work(process)
    }

    private func keep(_ entry: Idle) {
        entry.process.setPaused(true)
        // The oldest process ends outside the lock.
        let oldest: Idle? = idle.withLock { all in
            all.append(entry)
            return all.count > idleMax ? all.removeFirst() : nil
        }
        withExtendedLifetime(oldest) {}
    }
}
