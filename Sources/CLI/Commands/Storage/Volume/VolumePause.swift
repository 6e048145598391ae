// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import CommandSupport
internal import Console
internal import Deploys
internal import Model

/// Finds the apps that use a volume, and waits for them after the daemon has stopped them for a copy.
struct VolumePause: Sendable {
    let client: Client
    let terminal: Terminal
    let volume: String
    /// The user has given `--stop`.
    var stops: Bool = false

    /// For an app to run again.
    private static let timeout = Duration.seconds(120)

    /// What uses it and is not stopped, and how much is in it. Of an app of several services only those that mount it.
    func look(toOverwrite overwrites: Bool = false) async throws -> (running: [ServiceLife.Part], usedBytes: Int64?) {
        let view = try await client.call(VolumeAPI.get, volume)
        // Its tasks cannot be stopped, and a wait for that would only time out.
        if let lost = view.value.lost { throw CLIError(.conflict, lost.message, hint: lost.hint) }
        var running: [ServiceLife.Part] = []
        for app in view.value.usedBy {
            // The app of a `run --rm` that has just ended can go at any moment.
            guard let answer = try await ifFound({ try await client.call(AppAPI.get, app) }) else { continue }
            // The daemon rejects this too, but only after the database has been stopped for nothing.
            if overwrites,
                answer.value.services.contains(where: { $0.spec.operatorName != nil && isMounted(by: $0.spec) })
            {
                throw CLIError(
                    .conflict, "volume `\(volume)` belongs to a replica of a database",
                    hint: "use `hivemind database restore`")
            }
            // The app of a failed job is kept, but runs nothing.
            if stops || [.failed, .degraded].contains(answer.value.status),
                let job = try? await client.call(JobAPI.get, app).value, job.id == app
            {
                if job.endedAt != nil { continue }
                guard !stops else {
                    throw CLIError(
                        .conflict, "job `\(app)` uses volume `\(volume)`, and --stop does not stop jobs",
                        hint:
                            "wait until the job has ended, or cancel it: hivemind job cancel "
                            + "\(app)\(client.namespaceFlag)"
                    )
                }
            }
            running += answer.value.runningServices(mounting: volume).map { ServiceLife.Part(app: app, service: $0) }
        }
        return (running, view.value.usedBytes)
    }

    /// The apps to stop while the volume's files are replaced.
    func usersToStop() async throws -> [ServiceLife.Part] {
        let users: [ServiceLife.Part] = try await look(toOverwrite: true).running
        guard !stops, let app = users.first?.text else { return users }
        throw CLIError(
            .conflict, "volume `\(volume)` is in use by running app `\(app)`",
            hint: "add --stop to stop the app and start it again afterwards")
    }

    private func isMounted(by spec: ServiceSpec) -> Bool {
        spec.volumes(of: 1...max(1, spec.replicas)).contains(volume)
    }

    /// Does work whose request stops these, and waits until they run again, whatever became of it.
    /// - Returns: nil after Ctrl-C.
    func without<Value: Sendable>(_ users: [ServiceLife.Part], _ work: @escaping @Sendable () async throws -> Value)
        async throws -> Value?
    {
        let result: Result<Value?, any Error>
        do { result = .success(try await terminal.untilInterrupted(work)) } catch { result = .failure(error) }
        for user in users {
            do { try await awaitRestart(of: user) } catch {
                let why: String = "\(error)"
                terminal.note(
                    "warning: `\(user.text)` has not restarted yet: \(why.printable); see `hivemind why app "
                        + "\(user.app)\(client.namespaceFlag)`")
            }
        }
        return try result.get()
    }

    private func awaitRestart(of user: ServiceLife.Part) async throws {
        // After Ctrl-C, the daemon needs a moment to notice that the client has left.
        for _ in 0..<50 {
            let app: AppView = try await client.call(AppAPI.get, user.app).value
            if app.runningServices(mounting: volume).contains(user.service) { break }
            try await terminal.sleep(.milliseconds(200))
        }
        let watch = RolloutWatch(
            client: client, app: user.app, terminal: terminal, timeout: .exactly(Self.timeout),
            started: terminal.elapsed())
        _ = try await watch.settled()
    }
}
