// SPDX-License-Identifier: Apache-2.0
internal import CCurl
internal import Glibc
internal import Programs
internal import Synchronization

struct TransferSettings: Sendable {
    var caBundle: String?
    var userAgent: String
    var proxies = HTTPProxies.none
    /// As libcurl 7.76 needs it; newer ones take them from memory.
    var keepsAuthoritiesInFile = false
    var avoidsLocalAddresses = false
}

/// Threads that carry out transfers, one at a time each. An idle one waits in libcurl's poll, keeping its
/// connections, and ends after `idleMilliseconds`.
final class TransferWorkers: Sendable {
    private struct State {
        var queue: TransferQueue<Transfer>
        /// These have a slot, and wait for a thread.
        var ready: [(share: String, item: Transfer)] = []
        nonisolated(unsafe) var idle: [UnsafeMutableRawPointer] = []
    }

    private static let idleMilliseconds: Int32 = 10_000

    let settings: TransferSettings
    private let state: Mutex<State>

    init(settings: TransferSettings, workersMax: Int) {
        self.settings = settings
        state = Mutex(State(queue: TransferQueue(slots: workersMax)))
    }

    func submit(_ transfer: Transfer, for share: String) {
        enum Step { case done, full, startWorker }
        let step = state.withLock { state -> Step in
            guard state.queue.add(transfer, for: share) else { return .full }
            guard let next = state.queue.start() else { return .done }
            state.ready.append(next)
            if let multi = state.idle.popLast() {
                _ = hm_multi_wakeup(multi)
                return .done
            }
            return .startWorker
        }
        switch step {
        case .done: break
        case .full:
            transfer.finish(
                .failure(
                    HTTPError(
                        code: .timeout,
                        message: "too many pending requests (the limit is \(TransferQueue<Transfer>.waitingMax))",
                        hint: "try again when some requests have finished")))
        case .startWorker: startWorker()
        }
    }

    private func startWorker() {
        let status = PlainThread.start { [self] in work() }
        guard status != 0 else { return }
        let message = "cannot start a thread for the request: \(String(cString: strerror(status)))"
        failAll(HTTPError(code: .couldNotConnect, message: message, hint: "raise the process limit"))
    }

    /// What goes wrong here is found again, and told, by the first request.
    static func prepare() {
        _ = PlainThread.start {
            blockSignals()
            _ = hm_curl_load()
        }
    }

    /// Signals are for the main thread; a broken pipe shows as an error code.
    private static func blockSignals() {
        var all = sigset_t()
        sigfillset(&all)
        // A blocked fault would end the process without a backtrace. The crash handler stops threads with SIGPROF.
        for number in [SIGILL, SIGTRAP, SIGBUS, SIGFPE, SIGSEGV, SIGPROF] { sigdelset(&all, number) }
        pthread_sigmask(SIG_BLOCK, &all, nil)
    }

    /// The whole life of one thread.
    private func work() {
        Self.blockSignals()
        if let reason = hm_curl_load() {
            failAll(CurlErrors.libraryMissing(String(cString: reason)))
            return
        }
        guard let multi = hm_multi_init(), let easy = hm_easy_init() else {
            failAll(HTTPError(code: .libraryMissing, message: "libcurl cannot start: out of memory"))
            return
        }
        defer {
            hm_easy_cleanup(easy)
            hm_multi_cleanup(multi)
        }
        var finished: String?
        while let next = takeNext(multi, after: finished) {
            Exchange(transfer: next.item, settings: settings).run(easy: easy, multi: multi)
            finished = next.share
        }
    }

    /// The next transfer, or nil when none came for the idle time.
    /// - Parameter finished: the share of the transfer that this worker has just ended.
    private func takeNext(_ multi: UnsafeMutableRawPointer, after finished: String?) -> (share: String, item: Transfer)?
    {
        nonisolated(unsafe) let multi = multi
        let deadline = ContinuousClock.now + .milliseconds(Int64(Self.idleMilliseconds))
        if let finished { state.withLock { $0.queue.finish(finished) } }
        while true {
            let isOver = ContinuousClock.now >= deadline
            let next = state.withLock { state -> (share: String, item: Transfer)? in
                state.idle.removeAll { $0 == multi }
                // Each ready transfer has a thread on its way, so this one takes the slot that it has freed.
                if let next = state.queue.start() { return next }
                if !state.ready.isEmpty { return state.ready.removeFirst() }
                if !isOver { state.idle.append(multi) }
                return nil
            }
            if next != nil || isOver { return next }
            _ = hm_multi_poll(multi, Self.idleMilliseconds)
        }
    }

    private func failAll(_ error: HTTPError) {
        let failed = state.withLock { state -> [Transfer] in
            var failed: [Transfer] = []
            while let next = state.ready.popLast() ?? state.queue.start() {
                state.queue.finish(next.share)
                failed.append(next.item)
            }
            return failed
        }
        for transfer in failed { transfer.finish(.failure(error)) }
    }
}
