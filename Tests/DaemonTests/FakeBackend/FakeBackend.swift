// SPDX-License-Identifier: Apache-2.0
import Model
import Synchronization

import struct Orchestrator.ServedModel
import struct Store.APITokenRow
import struct Store.Act
import enum Store.Precondition

@testable import Daemon

/// A backend with one app `web`, configs in memory, and hooks for what tests want to go wrong.
/// What it does for each noun is in the file of that noun.
final class FakeBackend: Backend {
    struct State {
        var configs: [ObjectKey: ConfigView] = [:]
        var index: UInt64 = 7
        var isReady = true
        var puts: [(AppSpec, Precondition)] = []
        var idempotencyKeys: [String?] = []
        var filters: [LogFilter] = []
        var selections: [LogSelection] = []
        var pathsSeen: [String] = []
        var unchanged = false
        var barriers: [ReadConsistency] = []
        var hasLeader = true
        var configReads = 0
        /// In order; those up to `eventsGone` are no longer kept.
        var events: [EventView] = []
        var eventsGone: UInt64 = 0
        var transfers: [String?] = []
        var snapshots: [SnapshotView] = []
        var tokens: [APITokenRow] = []
        var logins: [RegistryLoginView] = []
        var secrets: [ObjectKey: SecretBytes] = [:]
        var jobs: [JobView] = []
        var crons: [CronView] = []
        var acts: [Act] = []
        var models: [ServedModel] = []
        var metricQueries: [MetricQuery] = []
        var alerts: [AlertView] = []
        /// Names of nodes by what their certificates say.
        var certified: [String: String] = [:]
    }

    let state = Mutex(State())
    let sessions = OpenSessions()
    let page = PageSessions()
    let overviewNews = OverviewNews()
    let modelCalls = OpenAICalls()
    let fault: (any Error)?
    let lines: @Sendable () -> LogLines
    let onStatus: @Sendable () async throws -> Void
    let onImport: @Sendable (String) throws -> Void
    /// What happens while the members confirm what is current.
    let onBarrier: @Sendable (FakeBackend) async throws -> Void

    init(
        fault: (any Error)? = nil,
        lines: @escaping @Sendable () -> LogLines = {
            AsyncThrowingStream { continuation in
                for number in 1...3 { continuation.yield([FakeBackend.line("line \(number)")]) }
                continuation.finish()
            }
        },
        onStatus: @escaping @Sendable () async throws -> Void = {},
        onImport: @escaping @Sendable (String) throws -> Void = { _ in },
        onBarrier: @escaping @Sendable (FakeBackend) async throws -> Void = { _ in }
    ) {
        self.fault = fault
        self.lines = lines
        self.onStatus = onStatus
        self.onImport = onImport
        self.onBarrier = onBarrier
    }

    static let epoch = Timestamp(milliseconds: 0)
    static func line(_ text: String) -> AppLogLine {
        AppLogLine(task: "t1", service: "web", at: epoch, stream: .stdout, text: text)
    }

    static func view(_ name: String) -> AppView {
        AppView(
            name: name, namespace: "default", version: 5, release: 1, image: "nginx", status: .running, reason: nil,
            replicas: ReplicaCounts(desired: 1, running: 1, ready: 1), vip: nil, ports: [], services: [], rollout: nil,
            createdAt: epoch, updatedAt: epoch)
    }

    func known(_ key: ObjectKey) throws {
        if let fault { throw fault }
        guard key.name == "web" else { throw Problem(.notFound, "no app `\(key)`", hint: "hivemind app ls") }
    }

    var alone: Problem { Problem(.conflict, "this node comes and goes nowhere") }

    func isReady() async -> Bool { state.withLock { $0.isReady } }
    var leaderlessMilliseconds: Int64? { state.withLock { $0.hasLeader ? nil : 7_000 } }
    var appliedIndex: UInt64 { state.withLock { $0.index } }
    func appliedIndex() async -> UInt64 { state.withLock { $0.index } }

    func readBarrier(_ consistency: ReadConsistency) async throws -> UInt64 {
        let isCurrent = state.withLock { state in
            state.barriers.append(consistency)
            return state.hasLeader || consistency == .local
        }
        try await onBarrier(self)
        guard isCurrent else { throw Problem(.noLeader, "no leader answers", hint: "use ?consistency=local") }
        return appliedIndex
    }
}
