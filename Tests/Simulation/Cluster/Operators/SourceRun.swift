// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model
internal import SourcePlan
internal import Store

/// A user pushes good and broken commits, and stops, starts and syncs the app. The fleet rolls the releases out.
final class SourceRun {
    static let app: ObjectKey = ObjectKey(name: "shop")

    private let run: OperatorRun
    private let controller: SimulatedSourceController
    private let declarations: DeclarationRun
    /// The newest commit that became a release, and the number of that release.
    private var deployed: (commit: Int, release: Int) = (0, 0)
    /// The newest commit when the app was stopped, and the last revision of the source that was attempted by then.
    private var stop: (commit: Int, revision: Int)?
    private var wasStopped: Bool = false

    private var fleet: Fleet { run.fleet }
    private var production: Deployment { controller.stored.value.production }

    init(_ run: OperatorRun) {
        (self.run, controller, declarations) = (run, SimulatedSourceController(run), DeclarationRun(run))
    }

    func live() throws -> Int {
        fleet.afterCommit = { [self] in try fleet.state.read { try check($0) } }
        push(isBroken: false)
        run.every(500, controller.tick)
        try declarations.start()
        run.every(1_000, actAsUser)
        try run.injectFaults(for: 90_000)
        try awaitHead()
        // No later push hides it if the next leader does not finish this attempt.
        push(isBroken: false)
        try run.expect(.sourceSettles, "an attempt", within: 10_000) { production.run != nil }
        try fleet.changeLeader()
        try awaitHead()
        try declarations.expectCurrent(isStopped: false)
        try checkBrokenCommit()
        fleet.propose(.stopApp(AppChange(app: Self.app)))
        try declarations.expectCurrent(isStopped: true)
        return deployed.release
    }

    private func push(isBroken: Bool) {
        let number: Int = controller.commits.count
        var spec: ServiceSpec = ServiceSpec(
            name: "web", image: isBroken ? Machine.brokenImage : "shop:\(number)", imageDigest: "sha256:\(number)")
        spec.automation = DeclarationRun.automation(ofCommit: number)
        controller.commits.append(spec)
    }

    private func actAsUser() throws {
        if run.fault(oneIn: 4) { push(isBroken: run.fault(oneIn: 3)) }
        if run.fault(oneIn: 50) { try controller.update { $0.revision += 1 } }
        guard stop == nil, production.success != nil, run.fault(oneIn: 15) else { return }
        fleet.propose(.stopApp(AppChange(app: Self.app))) { [self] _ in
            stop = (controller.commits.count - 1, production.revision)
            run.after(run.draw(run.fault(oneIn: 3) ? 5_000...10_000 : 500...2_000)) { [self] in
                stop = nil
                fleet.propose(.startApp(AppChange(app: Self.app)))
            }
        }
    }

    private func check(_ view: StateView) throws {
        try controller.stored.refresh(view)
        guard let rollout = try view.rollout(app: Self.app), let spec = try view.services(of: Self.app).first?.spec,
            let commit = controller.commits.firstIndex(where: { $0.imageDigest == spec.imageDigest })
        else { return }
        if rollout.release > deployed.release {
            guard commit >= deployed.commit else {
                throw Violation(.commitsInOrder, "commit \(commit) replaced \(deployed.commit) at \(fleet.now) ms")
            }
            if let stop, commit > stop.commit, production.revision == stop.revision, wasStopped {
                throw Violation(.stopsKept, "commit \(commit) started the app at \(fleet.now) ms")
            }
            deployed = (commit, rollout.release)
        }
        wasStopped = try view.stopTime(of: Self.app) != nil
        if rollout.state == .succeeded, declarations.succeeded.last != spec { declarations.succeeded.append(spec) }
        if rollout.rollingBack || rollout.state == .failed, spec.image != declarations.succeeded.last?.image {
            throw Violation(
                .releaseKept, "release \(rollout.release) failed and left commit \(commit) at \(fleet.now) ms")
        }
    }

    private func awaitHead() throws {
        let head: String = SimulatedSourceController.hash(controller.commits.count - 1)
        // The longest pause between two attempts is 320 seconds.
        try run.expect(.sourceSettles, "the result of commit \(controller.commits.count - 1)", within: 400_000) {
            guard production.run == nil, try fleet.check.difference(of: fleet) == nil else { return false }
            if let failure = production.failure { return failure.commit == head && failure.permanent }
            return production.success?.commit == head
                && declarations.succeeded.last?.image == controller.commits.last?.image
        }
    }

    /// Without faults, a broken commit must not even replace a task, and is tried only once.
    private func checkBrokenCommit() throws {
        func tasks() throws -> [TaskID] {
            try fleet.state.read { try $0.tasks(app: Self.app) }.filter { $0.goal == .run && $0.status.ready }.map(\.id)
        }
        let before: ([TaskID], String?, Int) = (try tasks(), production.success?.commit, deployed.release + 1)
        push(isBroken: true)
        try awaitHead()
        try run.wait(15_000)
        let after: ([TaskID], String?, Int) = (try tasks(), production.success?.commit, deployed.release)
        if after != before { throw Violation(.releaseKept, "tasks, commit and release are \(after), not \(before)") }
    }
}
