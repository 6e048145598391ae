// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import CommandSupport
internal import Console
internal import Model

/// Keeps apps from writing to a volume while all its files are copied.
struct VolumePause: Sendable {
    let client: Client
    let terminal: Terminal
    let volume: String

    /// For an app to end or to run again.
    private static let timeout = Duration.seconds(120)

    /// What uses it and is not stopped, and how much is in it. Of an app of several services only those that mount it.
    func look(toOverwrite overwrites: Bool = false) async throws -> (running: [ServiceLife.Part], usedBytes: Int64?) {
        let view = try await client.call(VolumeAPI.get, volume)
        // Its tasks cannot be stopped, and a wait for that would only time out.
        if let lost = view.value.lost { throw CLIError(.conflict, lost.message, hint: lost.hint) }
        var running: [ServiceLife.Part] = []
        for app in view.value.usedBy {
            let answer: Answer<AppView>
            do { answer = try await client.call(AppAPI.get, app) } catch let error as CLIError
                where error.exit == .notFound
            {
                // The app of a `run --rm` that has just ended can go at any moment.
                continue
            }
            // The daemon rejects this too, but only after the database has been stopped for nothing.
            if overwrites,
                answer.value.services.contains(where: { $0.spec.operatorName != nil && isMounted(by: $0.spec) })
            {
                throw CLIError(
                    .conflict, "volume `\(volume)` belongs to a replica of a database",
                    hint: "use `hivemind database restore`")
            }
            // The app of a failed job is kept, but runs nothing.
            if [.failed, .degraded].contains(answer.value.status),
                let job = try? await client.call(JobAPI.get, app).value, job.id == app, job.endedAt != nil
            {
                continue
            }
            running += answer.value.runningServices(mounting: volume).map { ServiceLife.Part(app: app, service: $0) }
        }
        return (running, view.value.usedBytes)
    }

    private func isMounted(by spec: ServiceSpec) -> Bool {
        spec.volumes(of: 1...max(1, spec.replicas)).contains(volume)
    }

    /// Stops these, does the work and starts them again, whatever became of it.
    /// - Parameter transfersFiles: the files pass through this client, which needs the permission `exec`.
    /// - Returns: nil after Ctrl-C.
    func without<Value: Sendable>(
        _ users: [ServiceLife.Part], transfersFiles: Bool = false,
        _ work: @escaping @Sendable () async throws -> Value
    ) async throws -> Value? {
        if !users.isEmpty { try await checkAccess(transfersFiles: transfersFiles) }
        for user in users { try await checkStart(of: user) }
        let result: Result<Value?, any Error>
        do {
            result = .success(
                try await terminal.untilInterrupted {
                    for user in users { try await tell(user, .stop) }
                    for user in users {
                        if let service = user.service {
                            _ = try await watch(user.app).stopped(service: service)
                        } else {
                            _ = try await watch(user.app).stopped()
                        }
                    }
                    return try await work()
                })
        } catch { result = .failure(error) }
        for user in users {
            do {
                try await tell(user, .start)
                _ = try await watch(user.app).settled()
            } catch {
                let why = (error as? CLIError)?.message ?? "\(error)"
                terminal.note(
                    "warning: `\(user.text)` has not restarted yet: \(why.printable); see `hivemind why app "
                        + "\(user.app)`")
            }
        }
        return try result.get()
    }

    /// Sends a read that needs no more permissions than the work. The work itself reports all other errors.
    private func checkAccess(transfersFiles: Bool) async throws {
        let level: FeatureLevel = await client.featureLevel() ?? .newest
        // An older daemon denies a route that it does not know.
        guard level >= .level7 else { return }
        do {
            let lacking: [APIRight] = try await client.call(TokenAPI.whoAmI).value.without ?? []
            if transfersFiles || !lacking.contains(.exec) {
                _ = try await client.send(VolumeAPI.readFile, volume, query: [("path", "/")])
            } else {
                _ = try await client.send(VolumeAPI.files, volume)
            }
        } catch let error as CLIError {
            if error.exit == .permission { throw error }
        }
    }

    /// An admission policy lets an app keep running that it would not let start, and a job cannot start again.
    private func checkStart(of user: ServiceLife.Part) async throws {
        // For an app, the request fails or finds the latest job of that name.
        if (try? await client.call(JobAPI.get, user.app))?.value.id == user.app {
            throw CLIError(
                .conflict, "job `\(user.app)` uses volume `\(volume)`, and --stop does not stop jobs",
                hint: "wait until the job has ended, or cancel it: hivemind job cancel \(user.app)")
        }
        do {
            _ = try await client.send(AppAPI.start, user.app, query: [("service", user.service), ("dry_run", "true")])
        } catch var error as CLIError {
            guard error.exit == .permission else { return }
            error.message = "`\(user.text)` could not be started again, so nothing was changed: \(error.message)"
            throw error
        }
    }

    private func tell(_ user: ServiceLife.Part, _ action: ServiceAction) async throws {
        _ = try await client.send(AppAPI.endpoint(for: action), user.app, query: [("service", user.service)])
    }

    private func watch(_ app: String) -> RolloutWatch {
        RolloutWatch(client: client, app: app, terminal: terminal, timeout: Self.timeout, started: terminal.elapsed())
    }
}
