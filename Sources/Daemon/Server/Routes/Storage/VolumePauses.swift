// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
internal import HTTPAPI
internal import Logging
internal import Model
package import Replication
internal import Sessions
internal import Store
internal import Synchronization
internal import VolumeData

/// The services that `--stop` has stopped for one copy or restore.
struct VolumePause: Hashable, Codable, Sendable {
    struct User: Hashable, Codable, Sendable {
        var app: ObjectKey
        /// Nil for the whole app.
        var service: String?

        func command(_ action: ServiceAction) -> Change {
            if let service { return .changeService(ChangeService(app: app, service: service, action: action)) }
            return action == .stop ? .stopApp(AppChange(app: app)) : .startApp(AppChange(app: app))
        }
    }

    static let records: RecordType<String, VolumePause> = RecordType("volume_pause", coding: .snakeCase, level: .level9)

    /// The node that serves the request.
    var node: NodeID
    var users: [User]
}

/// Stops the users of a volume while its files are copied or replaced, and starts them again.
///
/// A client may vanish at any time. So may this daemon: as a loop, it ends the pauses that no request attends to.
package struct VolumePauses: NodeLoop {
    typealias Opened = (any ContainerSession, node: String)

    private static let stopLimit: Duration = .seconds(120)
    private static let passing: [Problem.Code] = [.noLeader, .timeout, .busy, .noSpace, .internal]
    /// The keys of the pauses whose requests this process serves.
    private static let attended: Mutex<Set<String>> = Mutex([])

    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    /// - Parameters:
    ///   - stops: false to call `open` only.
    ///   - open: opens the session that works on the files. The users start when that session ends or is closed.
    func pausingUsers(
        of key: ObjectKey, if stops: Bool, toOverwrite: Bool = false, for caller: Caller,
        _ open: () async throws -> Opened
    ) async throws -> Opened {
        guard stops, let users = try await users(of: key, toOverwrite: toOverwrite, for: caller) else {
            return try await open()
        }
        let id: String = "\(backend.identity.id)-\(UInt64.random(in: 0...UInt64.max))"
        Self.attended.withLock { _ = $0.insert(id) }
        var stopped: [VolumePause.User] = []
        do {
            if !users.isEmpty, try await backend.state.read({ try $0.meta().level }) >= .level9 {
                let pause: VolumePause = VolumePause(node: backend.identity.id, users: users)
                try await write(ChangeRecords([try VolumePause.records.put(id, pause, over: nil)]))
            }
            for user in users {
                // First, because a write that times out may still take effect.
                stopped.append(user)
                try await backend.write(user.command(.stop))
            }
            try await awaitUnused(key)
            let (session, node) = try await open()
            return (PausedSession(session) { [self, stopped] in await end(id, stopped, for: caller) }, node)
        } catch {
            await end(id, stopped, for: caller)
            throw error
        }
    }

    /// - Returns: nil for a lost volume, whose tasks cannot stop and do not have to.
    private func users(of key: ObjectKey, toOverwrite: Bool, for caller: Caller) async throws -> [VolumePause.User]? {
        try await backend.catchUp()
        guard try await !backend.state.read({ try $0.needsHome(key) }) else { return nil }
        try Authorization.judge(caller, .write, .app, namespace: key.namespace)
        if toOverwrite { try await backend.permit(toOverwrite: key) }
        try await backend.state.read { try $0.checkNotMoving(key) }
        var users: [VolumePause.User] = []
        for name in try await backend.state.read({ try $0.volume(key)?.users }) ?? [] {
            let app = key.sibling(name)
            // A job cannot start again, so one that runs is rejected before any app stops.
            if let job = try await backend.state.read({ try $0.job(app) }) {
                if job.endedAt == nil { try await backend.state.read { try $0.checkUnused(key) } }
                continue
            }
            users += try await Apps(backend).app(app).runningServices(mounting: key.name).map {
                .init(app: app, service: $0)
            }
        }
        // A policy lets an app keep running that it would not let start.
        for user in users { try await backend.enforcePolicies(on: user.command(.start)) }
        return users
    }

    private func awaitUnused(_ key: ObjectKey) async throws {
        let end: ContinuousClock.Instant = .now + Self.stopLimit
        while true {
            do { return try await backend.state.read { try $0.checkUnused(key) } } catch is Problem where .now < end {
                try await Task.sleep(for: .milliseconds(100))
            }
        }
    }

    private func end(_ id: String, _ stopped: [VolumePause.User], for caller: Caller) async {
        // A task of its own, because the caller's task may be cancelled.
        await Task {
            defer { Self.attended.withLock { _ = $0.remove(id) } }
            do {
                for user in stopped {
                    let app: ObjectKey = user.app
                    let act = Act(by: caller, what: "start", kind: .app, namespace: app.namespace, name: app.name)
                    try await RequestContext(caller: caller, act: act).perform { try await start(user) }
                }
                try await forget(id)
            } catch { report(error) }
        }.value
    }

    /// - Throws: only what is worth another attempt.
    private func start(_ user: VolumePause.User) async throws {
        do { try await backend.write(user.command(.start)) } catch let problem as Problem
            where !Self.passing.contains(problem.code)
        {
            backend.log.error(
                "cannot start an app that was stopped for its volume; start it with `hivemind start`",
                metadata: ["app": "\(user.app)", "error": "\(failureText(problem))"])
        }
    }

    private func forget(_ id: String) async throws {
        guard let stored = try await backend.state.read({ try $0.get(VolumePause.records, id) }) else { return }
        try await write(ChangeRecords([stored.deletion]))
    }

    private func write(_ change: ChangeRecords) async throws {
        _ = try await backend.updateRecords(of: "the stopped apps", as: .duty("volume pauses")) { (change, ()) }
    }

    // MARK: - Pauses without a request

    package var pace: Pace { .state(every: .seconds(1), backend.core.proposals) }
    package var duty: StaticString? { "volume pauses" }

    package func report(_ error: any Error) {
        backend.log.warning(
            "cannot start the apps that were stopped for a volume yet", metadata: ["reason": "\(failureText(error))"])
    }

    package func round() async throws -> Wake {
        let all = try await backend.state.read { try $0.list(VolumePause.records) }
        for stored in all where !Self.attended.withLock({ $0.contains(stored.key) }) {
            let node: NodeRow? = try await backend.state.read { try $0.node(stored.value.node) }
            guard node?.id == backend.identity.id || node?.liveness ?? .down == .down else { continue }
            // Another node may have ended it long ago, and a user may have stopped the app since.
            try await backend.core.readBarrier()
            guard try await backend.state.read({ try $0.get(VolumePause.records, stored.key) }) != nil else { continue }
            for user in stored.value.users { try await start(user) }
            try await forget(stored.key)
        }
        return all.isEmpty ? .onWrite : .onTimer
    }
}

/// Calls `resume` once: before the client learns that the session has ended, or after it is closed.
private final class PausedSession: WrappingSession {
    let base: any ContainerSession
    private let resume: @Sendable () async -> Void
    private let hasResumed = Atomic<Bool>(false)

    init(_ session: any ContainerSession, resume: @escaping @Sendable () async -> Void) {
        (self.base, self.resume) = (session, resume)
    }

    private func end() async { if !hasResumed.exchange(true, ordering: .relaxed) { await resume() } }

    func read() async throws -> SessionOutput? {
        let output: SessionOutput?
        do { output = try await base.read() } catch {
            await end()
            throw error
        }
        if case .ended = output { await end() }
        return output
    }

    func resize(_ size: TerminalSize) async throws {}
    func signal(_ signal: String) async throws {}

    func close() async {
        await base.close()
        await end()
    }
}
