// SPDX-License-Identifier: Apache-2.0
import Glibc
import Programs
import Synchronization
import TestSupport

/// Runs parsers on a thread with the stack size of the daemon's threads. If one crashes, hangs or takes too much memory,
/// the process prints what it was doing and ends: a thread cannot be stopped.
final class Watchdog: Sendable {
    private static let cpuSecondsMax: Double = 10
    private static let secondsMax: Double = 120
    private static let memoryBytesMax: Int = 1 << 30
    private static let signals: [Int32] = [SIGSEGV, SIGBUS, SIGILL, SIGTRAP, SIGABRT, SIGFPE]
    // A signal handler can neither lock nor allocate. One watchdog runs at a time, and only its thread writes these.
    private nonisolated(unsafe) static let report: UnsafeMutableBufferPointer<UInt8> = .allocate(capacity: 8192)
    private nonisolated(unsafe) static var reportBytes: Int = 0
    private nonisolated(unsafe) static let formerActions: UnsafeMutablePointer<sigaction> = .allocate(capacity: 32)

    private let started: Mutex<(cpu: Double, wall: Double)> = Mutex((0, 0))
    private let outcome: Mutex<Result<Void, any Error>?> = Mutex(nil)

    static var cpuSeconds: Double { seconds(CLOCK_PROCESS_CPUTIME_ID) }

    static func run(_ what: String, _ body: @escaping @Sendable (Watchdog) throws -> Void) throws {
        let watchdog: Watchdog = Watchdog()
        let usualBytes: Int = Host.residentBytes(getpid()) ?? 0
        watchdog.begin(what)
        var action: sigaction = sigaction()
        action.sa_flags = SA_ONSTACK
        action.__sigaction_handler.sa_handler = { signal in
            Watchdog.printReport()
            // The fault repeats, and the former handler prints the backtrace.
            sigaction(signal, Watchdog.formerActions + Int(signal), nil)
        }
        for signal in signals { sigaction(signal, &action, formerActions + Int(signal)) }
        defer { for signal in signals { sigaction(signal, formerActions + Int(signal), nil) } }

        let status: Int32 = PlainThread.start {
            let result: Result<Void, any Error> = withSignalStack { Result { try body(watchdog) } }
            watchdog.outcome.withLock { $0 = result }
        }
        guard status == 0 else { throw TestFailure("cannot start a thread: error \(status)") }
        while true {
            if let result = watchdog.outcome.withLock({ $0 }) { return try result.get() }
            usleep(10_000)
            let (cpu, wall): (Double, Double) = watchdog.started.withLock { $0 }
            if cpuSeconds - cpu > cpuSecondsMax { fail("took \(cpuSecondsMax) s of CPU time") }
            if seconds(CLOCK_MONOTONIC) - wall > secondsMax { fail("took \(secondsMax) s") }
            if (Host.residentBytes(getpid()) ?? 0) - usualBytes > memoryBytesMax { fail("took more than 1 GiB") }
        }
    }

    /// Restarts the deadlines. `what` is printed if the work fails.
    func begin(_ what: String) {
        let text: String = "\nFAILED: \(what)\n"
        Self.reportBytes = min(text.utf8.count, Self.report.count)
        Self.report.baseAddress?.update(from: text, count: Self.reportBytes)
        started.withLock { $0 = (Self.cpuSeconds, Self.seconds(CLOCK_MONOTONIC)) }
    }

    private static func printReport() { _ = write(STDERR_FILENO, report.baseAddress, reportBytes) }

    private static func fail(_ why: String) -> Never {
        printReport()
        let line: String = "the parser \(why)\n"
        _ = write(STDERR_FILENO, line, line.utf8.count)
        _exit(1)
    }

    private static func seconds(_ clock: clockid_t) -> Double {
        var time: timespec = timespec()
        clock_gettime(clock, &time)
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }

    /// After a stack overflow, the handler needs a stack of its own.
    private static func withSignalStack<Value>(_ body: () -> Value) -> Value {
        var stack: stack_t = stack_t(ss_sp: malloc(1 << 18), ss_flags: 0, ss_size: 1 << 18)
        sigaltstack(&stack, nil)
        defer {
            stack.ss_flags = Int32(SS_DISABLE)
            sigaltstack(&stack, nil)
            free(stack.ss_sp)
        }
        return body()
    }
}
