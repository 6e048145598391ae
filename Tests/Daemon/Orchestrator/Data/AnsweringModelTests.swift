// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@testable import Orchestrator

@Suite struct AnsweringModelTests {
    private static func spec(_ fetch: String) throws -> ServiceSpec {
        var model = ServedModelDefinition()
        (model.name, model.runtime, model.fetch) = ("x", "ollama", fetch)
        return try model.service()
    }

    @Test func `while a new version loads, the old one is asked by its own name`() throws {
        let status = TaskStatus(state: .running, ready: true, container: "t.0", pid: 7)
        var old = try TaskRow.sample(status: status)
        (old.spec, old.status.ready) = (try Self.spec("llama3"), true)
        var new = old
        (new.id, new.generation, new.status.ready, new.spec) = ("u", 2, false, try Self.spec("qwen3"))
        let service = ServiceRow(app: old.app, name: "x", replicas: 1, generation: 2, spec: new.spec)
        func called(_ tasks: [TaskRow]) -> String? {
            let model = ServedModel(service, tasks, createdAt: Timestamp(milliseconds: 1))
            return model?.isReady == true ? model?.called : nil
        }
        expectEqual(called([old, new]), "llama3")
        expectEqual(called([new]), nil)
        new.status.ready = true
        expectEqual(called([old, new]), "qwen3")
        new.isQuiet = true
        expectEqual(called([old, new]), "llama3", "no traffic goes to the new one yet")
    }

    @Test func `replicas of two versions are each asked by their own name and port, and equal ones through their VIP`()
        throws
    {
        let status = TaskStatus(state: .running, ready: true, container: "t.0", pid: 7)
        var old = try TaskRow.sample(status: status)
        (old.spec, old.status.ready) = (try Self.spec("llama3"), true)
        var new = old
        (new.id, new.generation, new.address) = ("u", 2, IPv4Address(value: 10))
        var model = ServedModelDefinition()
        (model.name, model.runtime, model.image, model.port, model.health) = ("x", "custom", "x:1", 9000, "/")
        new.spec = try model.service()
        var service = ServiceRow(app: old.app, name: "x", replicas: 2, generation: 2, spec: new.spec)
        service.vip = IPv4Address(value: 99)
        func asked(_ tasks: [TaskRow]) -> [String] {
            (0..<2).compactMap { turn in
                ServedModel(service, tasks, createdAt: Timestamp(milliseconds: 1), turn: turn).map {
                    "\($0.called) \($0.address?.value ?? 0):\($0.port)"
                }
            }
        }
        expectEqual(asked([old, new]), ["x 10:9000", "llama3 9:11434"])
        expectEqual(asked([new, new]), ["x 99:9000", "x 99:9000"])
    }
}
