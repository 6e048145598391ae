// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DockerReading
internal import Model
internal import Store

// Start, stop and restart for a replica of a deployed app. Its successor has the same name, but another ID.
extension ContainerHandle {
    func startReplica() async throws -> DockerReply {
        guard row.isAtRest else { return DockerReply(304) }
        // A task that has ended by its own exit needs a successor.
        try await changeService(row.goal == .run ? .restart : .start)
        try await awaitSuccessor()
        return DockerReply(204)
    }

    func stopReplica(_ stop: StandaloneSpec.Stop) async throws -> DockerReply {
        try await changeService(.stop)
        try await awaitEnd(stop)
        return DockerReply(204)
    }

    /// The leader replaces this replica, and leaves the others alone.
    func replaceReplica(_ stop: StandaloneSpec.Stop) async throws {
        if try await backend.state.read({ [row] in try $0.job(row.app) }) != nil { try standalone(else: "job retry") }
        try await write("restart") { task, _ in
            .stopTasks(StopTasks(tasks: [task.id], reason: Reason(.replaced, "restarted through the Docker API")))
        }
        try await awaitEnd(stop)
        try await awaitSuccessor()
    }

    /// A replica cannot stay stopped beside others, so this works only for a service with one replica.
    private func changeService(_ action: ServiceAction) async throws {
        if row.spec.replicas > 1 || row.spec.isGlobal { try standalone(else: "app scale") }
        try await write(action.rawValue) { task, _ in
            .changeService(ChangeService(app: task.app, service: task.service, action: action))
        }
    }

    /// The request's signal and timeout apply in addition to those of the service. A signal fails if the process has just ended.
    private func awaitEnd(_ stop: StandaloneSpec.Stop) async throws {
        try await wait { $0.status.state >= .stopping }
        if let signal = stop.signal { try? await Tasks(backend).signal(row.id, signal) }
        if let timeout = stop.timeoutMilliseconds {
            do { try await wait(limit: .milliseconds(timeout)) { $0.isAtRest } } catch is DockerError {
                try? await Tasks(backend).signal(row.id, "SIGKILL")
            }
        }
        try await wait(limit: .milliseconds(2 * row.spec.stopTimeoutMilliseconds + 120_000)) { $0.isAtRest }
    }

    private func awaitSuccessor() async throws {
        let end: ContinuousClock.Instant = .now + .seconds(120)
        while ContinuousClock.now < end {
            let index: UInt64 = backend.appliedIndex
            let next: TaskRow? = try await backend.state.read { [row] view in
                try view.tasks(app: row.app).last {
                    $0.service == row.service && $0.replica == row.replica && $0.sequence > row.sequence
                }
            }
            if next?.status.startedAt != nil { return }
            if next?.status.state == .failed { break }
            try await backend.waitForIndex(beyond: index, limit: .seconds(1))
        }
        throw DockerError(500, "the replica has not started; run `hivemind why app \(row.app.argument)`")
    }
}
