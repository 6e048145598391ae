// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model
internal import SourcePlan
internal import Store

/// Calls the product's `SourceSchedule` and `Source` as `SourceController` and `CommitRun` do. Git and builds are delays.
/// Work is never cancelled, so the work of a former leader reports late.
final class SimulatedSourceController {
    private typealias Done = () throws -> Void

    /// The branch, oldest commit first.
    var commits: [ServiceSpec] = []
    var stored: RecordCopy<Source>
    private let run: OperatorRun
    private let app: ObjectKey = SourceRun.app
    private var schedules: [UInt64: SourceSchedule] = [:]

    private var fleet: Fleet { run.fleet }

    init(_ run: OperatorRun) {
        self.run = run
        var settings: SourceSettings = SourceSettings(git: "https://git.test/shop")
        settings.interval = "2s"
        stored = RecordCopy(
            Source(app, id: "shop", settings: settings, grant: StoredGrant(kind: "socket", name: "ana", role: .admin)))
    }

    static func hash(_ commit: Int) -> String { String((String(repeating: "0", count: 40) + "\(commit)").suffix(40)) }

    func tick() throws {
        let (term, isPaused): (UInt64, Bool) = (fleet.term, try isPaused())
        let started: [SourceSchedule.Work] = schedules[term, default: SourceSchedule()]
            .step([stored.value], paused: isPaused ? [app] : [], now: run.clock(of: term).monotonic).start
        for work in started {
            let done: Done = { [self] in schedules[term]?.end(work.slot, now: run.clock(of: term).monotonic) }
            if work.slot == .check(app) { check(work.source, term, done) } else { try attempt(work.source, term, done) }
        }
    }

    /// As `SourceStore.update`. `done` learns whether the write is known to have succeeded.
    func update(_ change: @escaping (inout Source) -> Void, done: @escaping (Bool) throws -> Void = { _ in }) throws {
        var next: Source = stored.value
        change(&next)
        guard next != stored.value else { return try done(true) }
        run.write(try stored.replaced(by: next)) { outcome in
            if case .refused = outcome { try self.update(change, done: done) } else { try done(outcome != nil) }
        }
    }

    private func isPaused() throws -> Bool { try fleet.state.read { try $0.pause(of: stored.value.production) != nil } }

    private func check(_ source: Source, _ term: UInt64, _ done: @escaping Done) {
        let branches: Branches = Branches(listing: "\(Self.hash(commits.count - 1))\trefs/heads/main\n")
        let result: Result<Branches, SourceFailure> =
            run.fault(oneIn: 12) ? .failure(SourceFailure("the repository is unreachable")) : .success(branches)
        run.after(run.draw(run.fault(oneIn: 10) ? 1_000...8_000 : 10...200)) { [self] in
            let now: Timestamp = run.clock(of: term).wall
            try update({ $0.observe(result, revision: source.revision, now: now) }, done: { _ in try done() })
        }
    }

    private func attempt(_ source: Source, _ term: UInt64, _ done: @escaping Done) throws {
        let id: String = "\(fleet.steps)"
        let resumes: Bool = try isPaused() && source.production.revision != source.revision
        try update { [app] in
            if $0.revision == source.revision { $0[app]?.begin(id, revision: source.revision) }
        } done: { [self] isWritten in
            guard isWritten, stored.value.allows(id, of: app) else { return try done() }
            let commit: Int = commits.count - 1
            let isAllowed: () throws -> Bool = { [self] in
                try stored.value.allows(id, of: app) && (resumes || !isPaused())
            }
            deploy(commits[commit], term, while: isAllowed) { [self] state in
                guard term == fleet.term else { return try done() }
                var failure: SourceFailure = SourceFailure("the deploy failed", permanent: state != nil)
                failure.commit = Self.hash(commit)
                let result: Result<Deployment.Success, SourceFailure> =
                    state == .succeeded
                    ? .success(.init(commit: Self.hash(commit), subject: "", at: fleet.time)) : .failure(failure)
                try update(
                    { [app] in if $0.allows(id, of: app) { $0[app]?.end(id, result) } }, done: { _ in try done() })
            }
        }
    }

    /// Builds, deploys and waits. `done` gets the end of the rollout, or nil if the build or a request failed.
    private func deploy(
        _ spec: ServiceSpec, _ term: UInt64, while isAllowed: @escaping () throws -> Bool,
        done: @escaping (RolloutView.State?) throws -> Void
    ) {
        func follow() throws {
            guard try isAllowed() else { return try done(nil) }
            let state: RolloutView.State? = try fleet.state.read { try $0.rollout(app: app)?.state }
            if state == .running { run.after(500, follow) } else { try done(state) }
        }
        run.after(run.draw(run.fault(oneIn: 6) ? 2_000...8_000 : 50...500)) { [self] in
            guard try isAllowed(), !run.fault(oneIn: 10) else { return try done(nil) }
            run.write(.putApp(PutApp(spec: AppSpec(key: app, services: [spec]))), requiring: term) { outcome in
                if case .done = outcome { try follow() } else { try done(nil) }
            }
        }
    }
}
