// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@testable import Orchestrator

@Suite struct TablePartsTests {
    @Test func `tables that follow single apps equal those of the whole state`() throws {
        var ground = try Ground(nodes: 2), parts = TableParts(node: "n1")
        try ground.state.read { try parts.read($0) }
        func follow(_ key: ObjectKey) throws {
            let whole = try ground.state.read { view in
                _ = try parts.update(view, apps: [key], nodes: false)
                return try Tables.make(view, index: 1, node: "n1")
            }
            let joined = parts.joined(index: 1)
            #expect(joined.names == whole.names && joined.balancing == whole.balancing, "after \(key)")
        }
        // Not in the order of their names, so that addresses and names sort differently.
        let keys = ["m", "z", "a", "n", "m"].map { ObjectKey(name: $0) } + [ObjectKey(namespace: "b", name: "z")]
        for (number, key) in keys.enumerated() {
            try ground.deploy(key, [ServiceSpec(name: "web", image: "web:1", replicas: number == 2 ? 0 : 2)])
            _ = try ground.settle(key)
            try follow(key)
        }
        try ground.apply(.deleteApp(AppChange(app: keys[2])))
        try ground.apply(.removeApp(AppChange(app: keys[2])))
        try follow(keys[2])
        let joined = parts.joined(index: 1)
        expectEqual(joined.names.services.count, 4)
    }

    /// Updates the tables with what was touched, and compares them with new ones.
    private func follow(_ ground: inout Ground, _ parts: inout TableParts) throws {
        let touched = ground.touched
        ground.touched = Touched()
        let whole = try ground.state.read { view in
            _ = try parts.update(view, apps: touched.apps, rewritten: touched.rewrittenApps, nodes: touched.nodes)
            return try Tables.make(view, index: 1, node: "n1")
        }
        let joined = parts.joined(index: 1)
        #expect(joined.names == whole.names && joined.balancing == whole.balancing, "after \(touched.changes)")
    }

    @Test(arguments: [10, 40])
    func `a report reads one row and a lost node none, whatever the size of the app`(replicas: Int) throws {
        var ground = try Ground(nodes: 4), parts = TableParts(node: "n1")
        let key = ObjectKey(name: "wide")
        try ground.deploy(key, [ServiceSpec(name: "web", image: "web:1", replicas: replicas)])
        _ = try ground.settle(key)
        try follow(&ground, &parts)
        let before = parts.kept.rowsRead
        try ground.apply(.setLiveness(SetLiveness(items: [SetLiveness.Item(node: "n2", liveness: .suspect)])))
        try follow(&ground, &parts)
        for task in try ground.state.read({ try $0.tasks(app: key) }) {
            let report = TaskReport(task: task.id, status: TaskStatus(state: .running, ready: false))
            try ground.apply(.recordTasks(RecordTasks(reports: [report])))
            try follow(&ground, &parts)
        }
        expectEqual(parts.kept.rowsRead - before, replicas)
    }

    @Test func `kept rows stay correct through updates, scaling and the removal of tasks`() throws {
        var ground = try Ground(nodes: 3), parts = TableParts(node: "n1")
        let key = ObjectKey(name: "wide")
        for (release, replicas) in [(1, 12), (2, 12), (2, 20), (3, 9), (3, 2)] {
            try ground.deploy(key, [ServiceSpec(name: "web", image: "web:\(release)", replicas: replicas)])
            for _ in 0..<30 {
                try follow(&ground, &parts)
                _ = try ground.settle(key, steps: 1)
            }
        }
    }

    @Test func `a burst of changes rebuilds large tables a few times a second`() {
        func rebuilds(services: Int) -> Int {
            var pace = TablePace()
            return (Int64(1)...10_000).map(Timestamp.init(milliseconds:)).count { now in
                guard pace.nextTurn(after: now) == nil else { return false }
                pace.count(services: services, now: now)
                return true
            }
        }
        expectEqual(rebuilds(services: 499), 10_000)
        #expect((25...35).contains(rebuilds(services: 2_000)))
        #expect((20...30).contains(rebuilds(services: 10_000)))
    }
}
