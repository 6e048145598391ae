// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Programs

/// A flag one thread raises and another waits for, with a deadline.
///
/// `@unchecked Sendable`: every access to `raised` is under the pthread mutex, both of which live as long as the object.
package final class Signal: @unchecked Sendable {
    private let mutex = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)
    private let condition = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)
    private var raised = false

    package init() {
        pthread_mutex_init(mutex, nil)
        var attributes = pthread_condattr_t()
        pthread_condattr_init(&attributes)
        pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC)
        pthread_cond_init(condition, &attributes)
        pthread_condattr_destroy(&attributes)
    }

    deinit {
        pthread_cond_destroy(condition)
        pthread_mutex_destroy(mutex)
        condition.deallocate()
        mutex.deallocate()
    }

    package func raise() {
        pthread_mutex_lock(mutex)
        raised = true
        pthread_mutex_unlock(mutex)
        // After the unlock, or the woken thread would at once block on the mutex.
        withExtendedLifetime(self) { _ = pthread_cond_signal(condition) }
    }

    /// Returns when raised, and lowers the flag, or when the time is over.
    package func wait(milliseconds: Int64) {
        var until = timespec()
        clock_gettime(CLOCK_MONOTONIC, &until)
        let nanoseconds = Int64(until.tv_nsec) + milliseconds % 1000 * 1_000_000
        until.tv_sec += Int(milliseconds / 1000 + nanoseconds / 1_000_000_000)
        until.tv_nsec = Int(nanoseconds % 1_000_000_000)
        pthread_mutex_lock(mutex)
        while !raised, pthread_cond_timedwait(condition, mutex, &until) == 0 {}
        raised = false
        pthread_mutex_unlock(mutex)
    }

    package func wait(seconds: Int64) { wait(milliseconds: seconds * 1000) }
}

/// A thread for work that blocks.
package enum Thread {
    package static func spawn(_ run: @escaping @Sendable () -> Void) {
        let status = PlainThread.start(run)
        precondition(status == 0, "no thread: errno \(status)")
    }

    /// - Parameter name: at most 15 bytes, which `top -H` and debuggers show.
    package static func spawn(named name: String, _ run: @escaping @Sendable () -> Void) {
        spawn {
            // Swift cannot call `pthread_setname_np` or `prctl`.
            let file = open("/proc/thread-self/comm", O_WRONLY | O_CLOEXEC)
            if file >= 0 {
                _ = write(file, name, name.utf8.count)
                close(file)
            }
            run()
        }
    }

    package static func value<Value: Sendable>(_ make: @escaping @Sendable () -> Value) async -> Value {
        await withCheckedContinuation { continuation in spawn { continuation.resume(returning: make()) } }
    }
}
