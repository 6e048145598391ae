// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import FleetProtocol
internal import HTTPAPI
internal import Logging
internal import Model
internal import Replication
internal import Store
internal import Synchronization
internal import Telemetry

/// Performs the actions of a `FleetPlan`, for one link during one term of this node's leadership.
final class LinkSession: Sendable {
    private enum Message: Sendable {
        case event(FleetPlan.Event)
        case timer(Int64)
    }

    private struct State {
        var results = RecentResults()
        /// The objects of the last status that the hub accepted, as JSON.
        var reported: String?
        var closed: Int = 0
    }

    private static let commandsPerTrim: Int = 100

    private let backend: NodeBackend
    private let hub: HubConnection
    private let leader: Authority
    private let records: CommandRecords
    private let status: StatusReader
    private let runner: CommandRunner
    private let state = Mutex(State())

    init(
        backend: NodeBackend, history: MetricHistory, api: LocalAPI, hub: HubConnection, clusterKey: ClusterKey,
        leader: Authority
    ) {
        self.backend = backend
        self.hub = hub
        self.leader = leader
        let records = CommandRecords(backend: backend, clusterKey: clusterKey, leader: leader)
        let status = StatusReader(
            backend: backend, history: history, namespace: hub.link.namespace, role: hub.link.role)
        self.records = records
        self.status = status
        runner = CommandRunner(
            backend: backend, hub: hub, records: records,
            work: CommandWork(
                api: api, caller: hub.link.caller, status: status, dataDirectory: backend.membership.dataDirectory,
                operatorHint: hub.link.operatorHint))
    }

    /// Returns when its task is cancelled, or when the link is replaced or deleted.
    /// - Parameter isRegistered: `fleet connect` has just registered the cluster.
    func run(isRegistered: Bool, observe: (FleetPlan) -> Void) async throws {
        let open = try await records.open(from: hub.link.url)
        var plan = FleetPlan(unfinished: open.unfinished, undelivered: open.undelivered)
        var random = SystemRandomNumberGenerator()
        if isRegistered { _ = plan.handle(.succeeded(.register), now: Clock.monotonic(), using: &random) }
        let (messages, inbox) = AsyncStream.makeStream(of: Message.self)
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask {
                defer { inbox.finish() }
                try await self.watch { inbox.yield(.event(.stateChanged)) }
            }
            var timer: Int64?
            inbox.yield(.timer(0))
            for await message in messages {
                let now: Int64 = Clock.monotonic()
                var actions: [FleetPlan.Action] = []
                switch message {
                case .event(let event): actions = plan.handle(event, now: now, using: &random)
                case .timer(let time): if timer == time { timer = nil }
                }
                for action in actions + plan.next(now: now) {
                    group.addTask { if let event = await self.perform(action) { inbox.yield(.event(event)) } }
                }
                observe(plan)
                guard let time = plan.wakeAt, time < timer ?? .max else { continue }
                timer = time
                group.addTask {
                    do { try await Task.sleep(for: .milliseconds(max(time, now) - now + 1)) } catch { return }
                    inbox.yield(.timer(time))
                }
            }
            group.cancelAll()
        }
    }

    /// Any write may change the status that the hub shows.
    private func watch(changed: () -> Void) async throws {
        var seen: UInt64 = 0
        while !Task.isCancelled {
            let index: UInt64 = backend.appliedIndex
            if index != seen {
                guard try await StoredLink.read(backend)?.value.key == hub.link.key else { return }
                seen = index
                changed()
                try await Task.sleep(for: .milliseconds(100))
            }
            try await backend.waitForIndex(beyond: seen, limit: .seconds(60))
        }
    }

    private func perform(_ action: FleetPlan.Action) async -> FleetPlan.Event? {
        switch action {
        case .register:
            return await call(.register) {
                try await hub.register(metadata: try await status.metadata(nil))
                state.withLock { $0.reported = nil }
                try await storeAgentId()
            }
        case .heartbeat:
            return await call(.heartbeat) {
                try await hub.heartbeat(.connected, metadata: try await status.metadata(await status.usage()))
            }
        case .status(let onlyIfChanged):
            do { return try await report(onlyIfChanged: onlyIfChanged) } catch { return failed(.status, error) }
        case .poll(let seconds):
            do { return .offered(try await hub.commands(waitSeconds: seconds)) } catch { return failed(.poll, error) }
        case .run(let offer): return .ran(offer.id, hasResult: await run(offer))
        case .sendResult(let id): return await call(.result(id)) { try await sendResult(id) }
        case .close(let id):
            do { try await close(id) } catch {
                backend.log.debug("cannot update the records of fleet commands", metadata: ["error": "\(error)"])
            }
            return nil
        }
    }

    private func call(_ call: FleetPlan.Call, _ body: () async throws -> Void) async -> FleetPlan.Event {
        do { try await body() } catch { return failed(call, error) }
        return .succeeded(call)
    }

    private func failed(_ call: FleetPlan.Call, _ error: any Error) -> FleetPlan.Event {
        .failed(
            call, error as? FleetPlan.Failure ?? FleetPlan.Failure(status: nil, Problem(.internal, failureText(error))))
    }

    /// A hub that has lost its data may assign a new id. The next leader needs it.
    private func storeAgentId() async throws {
        guard let stored = try await StoredLink.read(backend), stored.value.key == hub.link.key,
            stored.value.agentId != hub.agentId
        else { return }
        var link = stored.value
        link.agentId = hub.agentId
        let item: ChangeRecords.Item = try stored.replaced(by: link)
        try await backend.core.propose(
            .records([item]), as: leader, deadline: .seconds(5))
    }

    private func report(onlyIfChanged: Bool) async throws -> FleetPlan.Event {
        let objects: ClusterStatus = try await status.objects()
        let text: String = try jsonText(objects)
        if onlyIfChanged, state.withLock({ $0.reported == text }) { return .statusUnchanged }
        try await hub.report(await status.completed(objects))
        state.withLock { $0.reported = text }
        return .succeeded(.status)
    }

    /// - Returns: whether the command has a result.
    private func run(_ offer: Offer) async -> Bool {
        guard state.withLock({ $0.results[offer.id] == nil }) else { return true }
        var metadata: Logger.Metadata = ["id": "\(percentEncoded(offer.id))", "type": "\(percentEncoded(offer.type))"]
        do {
            var result: CommandResult = try await runWithOutput(offer)
            try Task.checkCancellation()
            result.timestamp = result.timestamp ?? Clock.now()
            state.withLock { [result] in $0.results.add(result, of: offer.id) }
            metadata["success"] = "\(result.success)"
            backend.log.info("fleet command ended", metadata: metadata)
            return true
        } catch {
            metadata["error"] = "\(failureText(error))"
            if !(error is CancellationError) {
                backend.log.warning("fleet command was interrupted", metadata: metadata)
            }
            return false
        }
    }

    private func runWithOutput(_ offer: Offer) async throws -> CommandResult {
        let output = CommandOutput()
        var runner = runner
        runner.work.output = output
        return try await withThrowingDiscardingTaskGroup { [hub] group in
            defer { group.cancelAll() }
            group.addTask { await output.send(to: hub, command: offer.id) }
            return try await runner.run(offer)
        }
    }

    /// The result of a read may have left the memory. The command then runs again when the hub offers it.
    private func sendResult(_ id: String) async throws {
        var result: CommandResult? = state.withLock { $0.results[id] }
        if result == nil, let record = try await records.read(id)?.value, record.hub == hub.link.url {
            result = record.result
        }
        if let result { try await hub.report(result, of: id) }
    }

    private func close(_ id: String) async throws {
        try await records.markDelivered(id)
        let closed: Int = state.withLock { state in
            state.closed += 1
            return state.closed
        }
        if closed % Self.commandsPerTrim == 1 { try await records.trim(hubNow: hub.hubNow) }
    }
}
