// SPDX-License-Identifier: Apache-2.0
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
        #expect(parts.joined(index: 1).names.services.count == 4)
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
        #expect(rebuilds(services: 499) == 10_000)
        #expect((25...35).contains(rebuilds(services: 2_000)))
        #expect((20...30).contains(rebuilds(services: 10_000)))
    }
}
