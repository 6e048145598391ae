// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AppManagement
internal import Backend
internal import ContainerRuntime
internal import DockerReading
internal import HTTPAPI
internal import Model
internal import NodeAgent
internal import Replication
internal import Store

/// The container that a request names, with the means to change it and to follow its task.
struct ContainerHandle: Sendable {
    let request: DockerRequest
    let catalog: ContainerCatalog
    let container: DockerContainer
    /// The task at the time of the request.
    let row: TaskRow

    init(_ request: DockerRequest, _ catalog: ContainerCatalog, name: String? = nil) async throws {
        let container: DockerContainer = try await catalog.find(request, name: name)
        guard let task = container.task, let row = try await catalog.backend.state.read({ try $0.task(task) }) else {
            throw DockerError.noSuch("container", name ?? request.name)
        }
        self.request = request
        self.catalog = catalog
        self.container = container
        self.row = row
    }

    var backend: NodeBackend { catalog.backend }
    var isLocal: Bool { row.node == backend.identity.id }
    var gone: DockerError { DockerError.noSuch("container", container.id) }
    var notRunning: DockerError { DockerError(409, "Container \(container.id) is not running") }
    var nodeIsDown: DockerError {
        DockerError(500, "the node of container \(container.name) is down; run `hivemind node ls` to check the node")
    }

    func publish(_ action: String, _ attributes: [String: String] = [:]) async throws {
        // The events that are derived from the state come first.
        _ = try await catalog.snapshot()
        catalog.events.publish([DockerEvent(action, container, attributes)])
    }

    /// - Parameter alternative: the command for a replica of a deployed app.
    @discardableResult
    func standalone(else alternative: String) throws -> StandaloneSpec {
        guard let own = row.spec.standalone else {
            throw DockerError(
                409, "container \(container.name) is a replica of app `\(row.app)`; use `hivemind \(alternative)`")
        }
        return own
    }

    /// For operations that only the container's own node can perform.
    func runtime() throws -> ContainerdRuntime {
        guard isLocal else {
            throw DockerError(409, "container \(container.name) is on another node; use the Docker socket of that node")
        }
        guard let runtime = backend.effects.runtime as? ContainerdRuntime else {
            throw DockerError(501, "the simulated runtime does not support this operation")
        }
        return runtime
    }

    /// Authorizes and audits access to the inside of the container.
    func enter(_ action: String, for purpose: SessionPurpose) async throws {
        try await request.audited(action, .exec, row.app) {
            try await backend.permit(request.caller, toEnter: row.id, for: purpose)
        }
    }

    /// Writes a change to the container's app. It starts again if the app has changed meanwhile, because its name may be another's by then.
    func write(_ action: String, _ make: (TaskRow, AppChange) throws -> Change) async throws {
        try await change(action) { task, version in
            try await backend.write(try make(task, AppChange(app: task.app, condition: .version(version))))
        }
    }

    private func change(_ action: String, _ write: (TaskRow, _ version: UInt64) async throws -> Void) async throws {
        try await request.audited(action, .app, row.app) {
            for _ in 0..<20 {
                let found: (TaskRow, UInt64)? = try await backend.state.read { [id = row.id] view in
                    guard let task = try view.task(id), let app = try view.app(task.app) else { return nil }
                    return (task, app.version)
                }
                guard let (task, version) = found else { throw gone }
                do {
                    return try await write(task, version)
                } catch let problem as Problem where problem.code == .preconditionFailed {
                    continue
                }
            }
            throw DockerError(409, "other requests keep changing container \(container.name); try again")
        }
    }

    /// Changes the spec of a standalone container, which keeps running.
    func edit(_ action: String, _ change: (inout ServiceSpec, inout StandaloneSpec) throws -> Void) async throws {
        try standalone(else: "app update")
        try await self.change(action) { task, version in
            var spec: ServiceSpec = task.spec
            guard var own = spec.standalone else { throw gone }
            try change(&spec, &own)
            spec.standalone = own
            let options: Deployer.Options = Deployer.Options(condition: .version(version), choosesImages: false)
            _ = try await Deployer(backend).apply(PutAppRequest(services: [spec]), for: task.app, options)
        }
    }

    /// Waits until the condition holds or the container is removed.
    /// - Parameter limit: nil only in a stream, which ends when its client disconnects.
    /// - Returns: nil for a removed container.
    @discardableResult
    func wait(limit: Duration? = .seconds(120), until holds: (TaskRow) -> Bool) async throws -> TaskRow? {
        let start: ContinuousClock.Instant = .now
        while true {
            let index: UInt64 = backend.appliedIndex
            let (task, isDown): (TaskRow?, Bool) = try await backend.state.read { [row, isLocal] view in
                (try view.task(row.id), try !isLocal && view.node(row.node)?.liveness == .down)
            }
            guard let task else { return nil }
            if holds(task) { return task }
            if limit != nil, isDown { throw nodeIsDown }
            if let limit, ContinuousClock.now - start > limit {
                throw DockerError(
                    500, "the container's node has not completed the operation; run `hivemind why task \(row.id)`")
            }
            try Task.checkCancellation()
            try await backend.waitForIndex(beyond: index, limit: .seconds(limit == nil ? 30 : 1))
        }
    }

    /// Oldest first. They are also known after the container's removal.
    func exits() async throws -> [ContainerExit] {
        try await backend.state.read { [id = row.id] in try $0.exits(of: id) }
    }
}

extension TaskRow {
    /// It has no process, and gets none without a start.
    var isAtRest: Bool { status.state.isTerminal || isCleaningUp }

    /// Its process has ended, but the last lines may still be on their way to the log.
    var isCleaningUp: Bool { status.state == .stopping && status.pid == nil }

    /// The attempt that runs, or else the next one. It grows with each exit.
    var openAttempt: Int {
        if spec.standalone != nil, spec.standalone?.run == nil { return 0 }
        return (spec.standalone?.run ?? 0) + status.restarts + (isAtRest ? 1 : 0)
    }
}
