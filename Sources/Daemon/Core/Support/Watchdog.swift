// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Programs
internal import Synchronization

/// Feeds systemd's watchdog for as long as the daemon answers. Without `WatchdogSec` in the unit, it does nothing.
package enum Watchdog {
    /// The API's socket; nil while the node starts, stops or is upgraded, which have their own deadlines.
    private static let socket: Mutex<String?> = Mutex(nil)
    private static let hasCrashed: Atomic<Bool> = Atomic(false)

    private static var isOn: Bool { getenv("WATCHDOG_USEC") != nil && getenv("NOTIFY_SOCKET") != nil }

    /// Runs until its task is cancelled. The task shares the daemon's threads, so it also stops when those are stuck.
    package static func run() async {
        guard isOn else { return }
        repeat {
            if await answers() { SystemdNotice.send("WATCHDOG=1") }
        } while await Clock.tick(every: .seconds(3))
    }

    package static func probe(_ path: String?) { socket.withLock { $0 = path } }

    /// Leaves a mark that only an orderly stop removes.
    package static func markRunning(_ isRunning: Bool, in dataDirectory: String) {
        guard isOn else { return }
        let path: String = "\(dataDirectory)/running"
        guard isRunning else { return _ = unlink(path) }
        hasCrashed.store(readText(path) == ProcessIdentity.boot, ordering: .relaxed)
        // A full disk only costs the event after a crash.
        try? replaceFile(path, with: ProcessIdentity.boot.utf8)
    }

    /// True once, if the previous daemon of this boot did not stop in order.
    package static func takeCrash() -> Bool { hasCrashed.exchange(false, ordering: .relaxed) }

    private static func answers() async -> Bool {
        guard let path = socket.withLock({ $0 }) else { return true }
        let connection: ConnectedSocket? = try? .connect(to: path)
        return await connection?.answers("GET /ready HTTP/1.1\r\nHost: hivemind\r\nConnection: close\r\n\r\n") == true
    }
}
