// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Raft
import Store
import Testing

/// The answer to a write of a config names a rollout only if the core says that there may be one.
@Suite struct ChangedAppsTests {
    @Test func `a config counts as a change of apps only when one has it as a file`() throws {
        let state = try StateMachine(path: nil)
        let now = Timestamp(milliseconds: 1_000_000)
        var core = NodeCore(node: "n1", state: state, seed: 1, meta: try state.read { try $0.meta() })
        func apply(_ change: Change) throws {
            let payload = try Command(at: now, change: change).encoded()
            let entry = Entry(index: core.appliedIndex + 1, term: 1, kind: .command, payload: payload)
            _ = try core.step(.committed([entry]), now: now)
        }
        func put(_ name: String) throws {
            try apply(.putConfig(PutConfig(config: ObjectKey(name: name), data: "text", condition: .none)))
        }
        var service = ServiceSpec(name: "web", image: "web:1", replicas: 1)
        service.configs = [FileSpec(name: "site", target: "/site")]
        try apply(.raiseLevel(RaiseLevel(level: .newest)))
        try put("site")
        try apply(.putApp(PutApp(spec: AppSpec(key: ObjectKey(name: "web"), services: [service]))))
        try put("other")
        expectEqual(core.appsChangedThrough, 3)
        try put("site")
        let rollout = try state.read { try $0.firstRollout(ofFileAt: 5) }
        #expect(rollout != nil && core.appsChangedThrough == 5)
        // What the entries in a snapshot did is not known.
        try put("other")
        _ = try core.step(.stateReplaced, now: now)
        expectEqual(core.appsChangedThrough, 6)
    }
}
