// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import HTTPAPI
internal import Logging
internal import Model
internal import Replication
internal import Store
internal import Synchronization
internal import VolumeData

/// Stops the users of a volume while its files are replaced. The node starts them again, so a client may vanish at any time.
struct VolumePauses: Sendable {
    let backend: NodeBackend

    init(_ backend: NodeBackend) { self.backend = backend }

    private static let stopLimit: Duration = .seconds(120)

    /// - Parameter open: opens the session that replaces the files. The users start when that session ends or is closed.
    func pausingUsers(
        of key: ObjectKey, for caller: Caller, _ open: () async throws -> (any ContainerSession, node: String)
    ) async throws -> (any ContainerSession, node: String) {
        try await backend.catchUp()
        // The tasks of a lost volume cannot stop, and do not have to.
        guard try await !backend.state.read({ try $0.needsHome(key) }) else { return try await open() }
        try Authorization.judge(caller, .write, .app, namespace: key.namespace)
        try await backend.permit(toOverwrite: key)
        try await backend.state.read { try $0.checkNotMoving(key) }
        var users: [(app: ObjectKey, service: String?)] = []
        for name in try await backend.state.read({ try $0.volume(key)?.users }) ?? [] {
            let app = ObjectKey(namespace: key.namespace, name: name)
            // A job cannot start again, so one that runs is rejected before any app stops.
            if let job = try await backend.state.read({ try $0.job(app) }) {
                if job.endedAt == nil { try await backend.state.read { try $0.checkUnused(key) } }
                continue
            }
            for service in try await Apps(backend).app(app).runningServices(mounting: key.name) {
                // A policy lets an app keep running that it would not let start.
                try await backend.enforcePolicies(on: Self.command(.start, for: service, of: app))
                users.append((app, service))
            }
        }
        var stopped: [(app: ObjectKey, service: String?)] = []
        do {
            for (app, service) in users {
                // First, because a write that times out may still take effect.
                stopped.append((app, service))
                try await change(service, of: app, .stop)
            }
            try await awaitUnused(key)
            let (session, node) = try await open()
            return (PausedSession(session) { [self, stopped] in await start(stopped, for: caller) }, node)
        } catch {
            await start(stopped, for: caller)
            throw error
        }
    }

    private func awaitUnused(_ key: ObjectKey) async throws {
        let end: ContinuousClock.Instant = .now + Self.stopLimit
        while true {
            do { return try await backend.state.read { try $0.checkUnused(key) } } catch is Problem where .now < end {
                try await Task.sleep(for: .milliseconds(100))
            }
        }
    }

    private func change(_ service: String?, of app: ObjectKey, _ action: ServiceAction) async throws {
        try await backend.write(Self.command(action, for: service, of: app))
    }

    private static func command(_ action: ServiceAction, for service: String?, of app: ObjectKey) -> Change {
        if let service { return .changeService(ChangeService(app: app, service: service, action: action)) }
        return action == .stop ? .stopApp(AppChange(app: app)) : .startApp(AppChange(app: app))
    }

    private func start(_ stopped: [(app: ObjectKey, service: String?)], for caller: Caller) async {
        // A task of its own, because the caller's task may be cancelled.
        await Task {
            for (app, service) in stopped {
                let act = Act(by: caller, what: "start", kind: .app, namespace: app.namespace, name: app.name)
                do {
                    try await RequestContext(caller: caller, act: act).perform {
                        try await change(service, of: app, .start)
                    }
                } catch {
                    backend.log.error(
                        "cannot start an app after a restore; start it with `hivemind start`",
                        metadata: ["app": "\(app)", "error": "\(failureText(error))"])
                }
            }
        }.value
    }
}

/// Calls `resume` once: before the client learns that the session has ended, or after it is closed.
private final class PausedSession: ContainerSession {
    private let session: any ContainerSession
    private let resume: @Sendable () async -> Void
    private let hasResumed = Atomic<Bool>(false)

    init(_ session: any ContainerSession, resume: @escaping @Sendable () async -> Void) {
        (self.session, self.resume) = (session, resume)
    }

    private func end() async { if !hasResumed.exchange(true, ordering: .relaxed) { await resume() } }

    func read() async throws -> SessionOutput? {
        let output: SessionOutput? = try await session.read()
        if case .ended = output { await end() }
        return output
    }

    func write(_ bytes: [UInt8], within limit: Duration) async throws -> Int {
        try await session.write(bytes, within: limit)
    }

    func endInput() async throws { try await session.endInput() }
    func resize(_ size: TerminalSize) {}
    func signal(_ signal: String) {}

    func close() async {
        await session.close()
        await end()
    }
}
