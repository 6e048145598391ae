// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Glibc
internal import Model
internal import Programs

/// A new daemon that runs as a child of the old program. All calls block.
///
/// The two share a socket. The daemon sends `ok`, or why it is not healthy, several times a second. It hands the node
/// back when it receives a message, and exits when the socket closes. Later versions must keep this protocol.
final class TrialDaemon {
    static let descriptor: Int32 = 3
    static let healthy: String = "ok"
    /// A daemon that sends nothing for this long is not healthy.
    private static let silenceMilliseconds: Int64 = 5_000

    private let pid: Int32
    private let link: Int32
    private var exitCode: Int32?
    /// A daemon accepts requests only once it has been healthy.
    private var wasHealthy: Bool = false

    init(_ start: ProgramStart) throws(Problem) {
        var ends: [Int32] = [-1, -1]
        guard socketpair(AF_UNIX, Int32(SOCK_SEQPACKET.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            throw Problem(.conflict, "cannot start the new daemon: \(ProgramFault(number: errno))")
        }
        defer { close(ends[1]) }
        var start: ProgramStart = start
        start.company = .session
        start.files[Self.descriptor] = .open(ends[1])
        start.environment?[UpgradeProcess.trialVariable] = "1"
        do { pid = try start.begin() } catch {
            close(ends[0])
            throw Problem(.conflict, "cannot start the new daemon: \(error)")
        }
        link = ends[0]
    }

    deinit { close(link) }

    /// Returns once the daemon has been healthy for `stableMilliseconds` without a break.
    func observe(
        timeoutMilliseconds: Int64, stableMilliseconds: Int64, isCancelled: () -> Bool = { false }
    ) throws(Problem) {
        let end: Int64 = Clock.monotonic() + timeoutMilliseconds
        var (fault, heardAt, healthySince) = ("it did not finish starting", Int64(0), Int64?.none)
        while !isCancelled() {
            let message: String? = receive()
            if let code = poll() { throw Problem(.conflict, "the new daemon exited with code \(code)") }
            let now: Int64 = Clock.monotonic()
            if let message {
                heardAt = now
                if message == Self.healthy {
                    wasHealthy = true
                    let since: Int64 = healthySince ?? now
                    if now - since >= stableMilliseconds { return }
                    healthySince = since
                } else {
                    (fault, healthySince) = (message, nil)
                }
            } else if healthySince != nil, now - heardAt > Self.silenceMilliseconds {
                (fault, healthySince) = ("it stopped responding", nil)
            }
            guard healthySince != nil || now < end else {
                let limit: String = DurationText.text(milliseconds: timeoutMilliseconds)
                throw Problem(.conflict, "the new daemon was not healthy within \(limit): \(fault)")
            }
        }
        throw Problem(.conflict, "the daemon was stopped during the upgrade")
    }

    /// Lets the daemon finish its requests, then ends it.
    func stop() {
        send(link, "stop", 4, Int32(MSG_NOSIGNAL))
        let end: Int64 = Clock.monotonic() + (wasHealthy ? 12_000 : 0)
        while poll() == nil, Clock.monotonic() < end { usleep(5_000) }
        kill()
    }

    /// Kills the daemon's process group. Containers are not in it.
    func kill() {
        Glibc.kill(-pid, SIGKILL)
        if exitCode == nil { exitCode = ProgramStart.wait(for: pid) }
        // If the program was a script, the daemon is its child and may still hold the data directory.
        let end: Int64 = Clock.monotonic() + 1_000
        while Glibc.kill(-pid, 0) == 0, Clock.monotonic() < end { usleep(5_000) }
    }

    private func poll() -> Int32? {
        var status: Int32 = 0
        if exitCode == nil, waitpid(pid, &status, WNOHANG) == pid { exitCode = ProgramStart.code(of: status) }
        return exitCode
    }

    private func receive() -> String? {
        var waiting = pollfd(fd: link, events: Int16(POLLIN), revents: 0)
        guard Glibc.poll(&waiting, 1, 50) > 0 else { return nil }
        var bytes = [UInt8](repeating: 0, count: 400)
        let count: Int = recv(link, &bytes, bytes.count, Int32(MSG_DONTWAIT))
        if count > 0 { return String(utf8: bytes[..<count]) }
        usleep(10_000)
        return nil
    }
}
