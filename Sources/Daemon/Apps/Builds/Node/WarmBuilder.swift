// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import ContainerRuntime
internal import DaemonSupport
internal import Glibc
internal import Model
internal import Programs
internal import Synchronization

/// One run of BuildKit on this node, as the builds that share it see it. `BuilderRun` starts and ends it.
final class WarmBuilder: Sendable {
    private struct State {
        var users: Int = 0
        var idleSince: ContinuousClock.Instant = .now
        var staysWarm: Bool = true
        /// It takes no more builds.
        var isRetired: Bool = false
        var hasEnded: Bool = false
        var mirror: BaseImageMirror?
        var problem: Problem?
        /// The status message for a waiting build.
        var note: String?
    }

    private static let idleLimit: Duration = Period.seconds(300)

    /// The path of its cache.
    let cache: String
    private let limits: BuildTerms.Limits
    private let state: Mutex<State> = Mutex(State())

    init(cache: String, limits: BuildTerms.Limits) { (self.cache, self.limits) = (cache, limits) }

    var hasEnded: Bool { state.withLock(\.hasEnded) }
    var isBusy: Bool { state.withLock { $0.users > 0 } }

    // MARK: For builds

    /// - Returns: false if the build must wait for the next builder. Otherwise call `leave`.
    func join(_ wanted: BuildTerms.Limits) -> Bool {
        state.withLock { state in
            if wanted != limits { state.staysWarm = false }
            guard wanted == limits, !state.isRetired else { return false }
            state.users += 1
            return true
        }
    }

    /// Waits for the end of a builder that does not stay warm, so that its quota is free.
    func leave() async {
        state.withLock { state in
            state.users -= 1
            state.idleSince = .now
        }
        guard state.withLock({ $0.mirror != nil }), retireIfUnused() else { return }
        stop()
        while !hasEnded, (try? await Task.sleep(for: .milliseconds(20))) != nil {}
    }

    /// - Returns: nil if the builder has died while it was idle.
    func waitUntilRunning(log: BuildLog) async throws -> BaseImageMirror? {
        var shown: String?
        for polls in 0... {
            let now = state.withLock { $0 }
            if polls == 0, now.mirror != nil, !isListening {
                state.withLock { $0.isRetired = true }
                return nil
            }
            if let problem = now.problem { throw problem }
            if let note = now.note, note != shown { try await log("\(note)\n") }
            shown = now.note
            if let mirror = now.mirror { return mirror }
            try await Task.sleep(for: .milliseconds(10))
        }
        return nil
    }

    /// Why the builder has stopped; nil if it runs.
    func failure() async -> Problem? {
        for _ in 0..<100 {
            if let problem = state.withLock(\.problem) { return problem }
            guard !isListening, (try? await Task.sleep(for: .milliseconds(100))) != nil else { return nil }
        }
        return Problem(.runtimeUnavailable, "the builder has stopped", hint: "build again")
    }

    // MARK: Docker's API

    var isListening: Bool { connect() != nil }

    /// Sends `POST path`, and reads the head of the reply.
    /// - Parameter status: the status that the reply must have.
    func post(_ path: String, headers: [String], expecting status: Int) async throws -> ConnectedSocket {
        let head = (["POST \(path) HTTP/1.1", "Host: builder"] + headers + ["", ""]).joined(separator: "\r\n")
        if let socket = connect(), (try? await socket.write(Array(head.utf8))) != nil,
            await socket.readHead()?.hasPrefix("HTTP/1.1 \(status)") == true
        {
            return socket
        }
        try Task.checkCancellation()
        throw await failure() ?? Problem(.runtimeUnavailable, "the builder rejected the request \(path)")
    }

    /// BuildKit may have stored a client's new files without their new checksums, and would then reuse stale steps.
    func forgetInterruptedTransfers() async throws {
        let marker = "\(cache)/\(BuilderScript.interrupted)"
        var info = stat()
        guard lstat(marker, &info) == 0 else { return }
        let filter = "%7B%22type%22:%7B%22source.local%22:true%7D%7D"
        _ = try await post("/build/prune?all=1&filters=\(filter)", headers: [], expecting: 200)
        unlink(marker)
    }

    /// The builder could replace its socket by a link to one of the node.
    func connect() -> ConnectedSocket? {
        let file = open("\(cache)/\(BuilderScript.socket)", HM_O_PATH | O_NOFOLLOW | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var info = stat()
        guard fstat(file, &info) == 0, info.st_mode & S_IFMT == S_IFSOCK else { return nil }
        return try? ConnectedSocket.connect(to: "/proc/self/fd/\(file)")
    }

    // MARK: For `BuilderRun`

    func show(_ note: String) { state.withLock { $0.note = note } }
    func markRunning(_ mirror: BaseImageMirror, note: String) {
        state.withLock { ($0.mirror, $0.note) = (mirror, note) }
    }
    func endWhenIdle() { state.withLock { $0.staysWarm = false } }
    func fail(_ problem: Problem) { state.withLock { ($0.problem, $0.isRetired) = ($0.problem ?? problem, true) } }
    func markEnded() { state.withLock { ($0.hasEnded, $0.isRetired) = (true, true) } }

    /// Tells the job to end. A builder that has ended must not stop the next one.
    func stop() {
        state.withLock { if !$0.hasEnded { BuildCache.write("", to: BuildCache.stopFile, in: cache) } }
    }

    /// - Returns: whether it is retired, and no build uses it.
    func retireIfUnused(atOnce: Bool = false) -> Bool {
        state.withLock { state in
            guard state.users == 0 else { return false }
            if atOnce || !state.staysWarm || .now - state.idleSince > Self.idleLimit { state.isRetired = true }
            return state.isRetired
        }
    }
}
