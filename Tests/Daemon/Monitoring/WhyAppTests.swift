// SPDX-License-Identifier: Apache-2.0
import APIModel
import Model
import Orchestrator
import Store
import Testing

@testable import Backend

/// What `hivemind why` says of an app besides its tasks and nodes.
@Suite struct WhyAppTests {
    private let key = ObjectKey(name: "shop")

    /// What is said of the app after these changes, each a second after the one before.
    private func stopped(_ services: [ServiceSpec], _ changes: [Change]) throws -> [WhyView.Item] {
        let state = try StateMachine(path: nil)
        let deploy = Change.putApp(PutApp(spec: AppSpec(key: key, services: services)))
        let all: [Change] = [.raiseLevel(RaiseLevel(level: .newest)), deploy] + changes
        for (place, change) in all.enumerated() {
            let command = Command(at: Timestamp(milliseconds: Int64(place) * 1_000), change: change)
            let applied = try state.apply([.init(index: UInt64(place) + 1, term: 1, command: command)])
            if case .refused(let problem) = applied.results.first?.outcome { throw problem }
        }
        return try state.read { view in
            guard let picture = try AppPicture(view, key) else { return [] }
            return try WhyApp.stopped(picture, view)
        }
    }

    private func stop(_ service: String) -> Change {
        .changeService(ChangeService(app: key, service: service, action: .stop))
    }

    @Test func `a service that was stopped is named, with since when and what starts it`() throws {
        let services = [ServiceSpec(name: "db", image: "db:1"), ServiceSpec(name: "web", image: "web:1")]
        #expect(try stopped(services, []).isEmpty)
        let items = try stopped(services, [stop("web")])
        #expect(items.map(\.about) == ["service web"])
        #expect(items.first?.reason?.message == "stopped manually at 1970-01-01T00:00:02.000Z")
        #expect(items.first?.reason?.hint == "hivemind start shop/web")
    }

    @Test func `an app that was stopped is named as a whole`() throws {
        let services = [ServiceSpec(name: "db", image: "db:1"), ServiceSpec(name: "web", image: "web:1")]
        let items = try stopped(services, [.stopApp(AppChange(app: key))])
        #expect(items.map(\.about) == ["app shop"])
        #expect(items.first?.reason?.hint == "hivemind start shop")
    }

    private func rollout(_ state: RolloutView.State, _ reason: Reason?) -> RolloutView {
        RolloutView(
            id: "op1", state: state, release: 3, updated: 1, total: 1, reason: reason, failedTask: "t1",
            startedAt: Timestamp(milliseconds: 0), endedAt: Timestamp(milliseconds: 1_000))
    }

    @Test func `a release that failed and went back is told with its cause and where to look further`() throws {
        let cause = Reason(.crashLoop, "task t1 keeps ending", hint: "mend it")
        let item = try #require(WhyApp.failure(of: rollout(.rolledBack, cause), key))
        #expect(item.about == "release 3 at 1970-01-01T00:00:01.000Z")
        #expect(item.reason?.code == .crashLoop)
        #expect(item.reason?.message == "failed and was rolled back: task t1 keeps ending")
        let hint = item.reason?.hint ?? ""
        for words in ["mend it; ", "hivemind app history shop`", "hivemind logs shop --previous`"] {
            #expect(hint.contains(words), "\(hint)")
        }
    }

    @Test func `a release that came through, or that people took back, did not fail`() {
        #expect(WhyApp.failure(of: rollout(.succeeded, nil), key) == nil)
        #expect(WhyApp.failure(of: rollout(.running, nil), key) == nil)
        #expect(WhyApp.failure(of: rollout(.rolledBack, Reason(.stopped, "taken back by hand")), key) == nil)
    }

    @Test func `last words are the last lines with something in them, and not endless`() {
        #expect(WhyApp.lastWords(["", "  "]) == nil)
        #expect(WhyApp.lastWords(["a", "b", "", "c", "d", " "]) == "b / c / d")
        let long = WhyApp.lastWords([String(repeating: "x", count: 10_000) + "end"]) ?? ""
        #expect(long.count < 500 && long.hasSuffix("end"))
    }

    @Test func `a port that another program has is told of the app that publishes it alone`() {
        var app = AppView.sample("shop")
        let refused = [PublishedPort(hostPort: 8080, containerPort: 80, protocol: .tcp)]
        #expect(WhyApp.taken(refused, of: app, on: "alpha").isEmpty)
        app.ports = [PortView(hostPort: 8080, containerPort: 80, protocol: .tcp, service: "web")]
        let items = WhyApp.taken(refused, of: app, on: "alpha")
        #expect(items.map(\.about) == ["port 8080/tcp on node alpha"])
        #expect(items.first?.reason?.code == .portInUse)
    }

    @Test func `a port that programs of other nodes have is a warning for each of them`() {
        let port = PublishedPort(hostPort: 8080, containerPort: 80, protocol: .tcp)
        let reasons = NodeBackend.warnings([(node: "beta", ports: [port])])
        #expect(reasons.map(\.code) == [.portInUse])
        #expect(reasons.first?.message.contains("`beta` uses 8080/tcp") == true, "\(reasons)")
    }

    @Test func `a cluster without a leader is told once no election explains it`() {
        #expect(WhyApp.leaderless(300) == nil)
        #expect(WhyApp.leaderless(12_000)?.reason?.message.contains("no leader for 12 s") == true)
    }
}
