// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc
internal import Programs
internal import Synchronization

/// Holds up a program that opens a file for writing until the snapshot has a copy of it.
///
/// A read lease shows that no program can write to a file, and holds up `truncate`. It would hold up `open` too, but
/// make it fail with O_NONBLOCK, so fanotify reports each `open` first. The kernel ends both if this process dies.
final class WriteGuard: Sendable {
    /// The files that it has guarded.
    let files: Mutex<[Inode: KeptFile]> = Mutex([:])
    private let events: OpenFile
    /// The thread that gets the signals of the leases; negative if it has failed.
    private let thread: Atomic<Int32> = Atomic(0)
    private let isStopped: Atomic<Bool> = Atomic(false)

    /// Its owner must call `stop`.
    init() throws {
        let flags: Int32 = FAN_CLASS_CONTENT | FAN_CLOEXEC | FAN_NONBLOCK | FAN_UNLIMITED_QUEUE | FAN_UNLIMITED_MARKS
        let raw: Int32 = fanotify_init(UInt32(flags), UInt32(O_RDONLY | O_CLOEXEC))
        events = OpenFile(owning: try checked(raw, "watch the files with fanotify"))
        var status: Int32 = PlainThread.start { self.serve() }
        while status == 0, thread.load(ordering: .acquiring) == 0 { usleep(100) }
        if thread.load(ordering: .acquiring) < 0 { status = EMFILE }
        guard status == 0 else { throw DeltaError("watch the files", number: status) }
    }

    func stop() { isStopped.store(true, ordering: .relaxed) }

    /// - Returns: false if a program can already write to the file.
    func begin(_ file: OpenFile) -> Bool {
        if mark(file, FAN_MARK_ADD), takeLease(file) { return true }
        end(file)
        return false
    }

    func end(_ file: OpenFile) {
        hm_end_lease(file.raw)
        _ = mark(file, FAN_MARK_REMOVE)
    }

    private func mark(_ file: OpenFile, _ action: Int32) -> Bool {
        fanotify_mark(events.raw, UInt32(action), UInt64(FAN_OPEN_PERM), file.raw, nil) == 0
    }

    private func takeLease(_ file: OpenFile) -> Bool { hm_take_lease(file.raw, thread.load(ordering: .relaxed)) == 1 }

    private func serve() {
        var own: Int32 = 0
        let signals: OpenFile = OpenFile(owning: hm_lease_signals(&own))
        thread.store(signals.raw < 0 ? -1 : own, ordering: .releasing)
        var waits: [pollfd] = [events, signals].map { pollfd(fd: $0.raw, events: Int16(POLLIN), revents: 0) }
        var (event, signal) = (fanotify_event_metadata(), signalfd_siginfo())
        while signals.raw >= 0, !isStopped.load(ordering: .relaxed) {
            poll(&waits, 2, 200)
            if read(events.raw, &event, MemoryLayout.size(ofValue: event)) > 0 { handle(OpenFile(owning: event.fd)) }
            guard read(signals.raw, &signal, MemoryLayout.size(ofValue: signal)) > 0 else { continue }
            let number: Int32 = signal.ssi_fd
            inBackground { self.handleBreak(ofLease: number) }
        }
    }

    /// The kernel counts the waiting program as a writer already, if it is one.
    private func handle(_ opened: OpenFile) {
        guard !takeLease(opened) else {
            hm_end_lease(opened.raw)
            return allow(opened)
        }
        inBackground { [self] in
            if let inode = try? opened.status().inode { files.withLock { $0[inode] }?.preserve(self) }
            allow(opened)
        }
    }

    private func handleBreak(ofLease number: Int32) {
        for file in files.withLock({ Array($0.values) }) where file.isAwaited(lease: number) { file.preserve(self) }
    }

    private func allow(_ opened: OpenFile) {
        var response: fanotify_response = fanotify_response(fd: opened.raw, response: UInt32(FAN_ALLOW))
        write(events.raw, &response, MemoryLayout.size(ofValue: response))
    }

    /// The copy of one file must not hold up the programs that open others.
    private func inBackground(_ work: @escaping @Sendable () -> Void) { if PlainThread.start(work) != 0 { work() } }
}
